<?php

declare(strict_types=1);

define('DB_HOST', 'localhost:' . getenv('DATABASE'));
define('DB_NAME', 'wordpress');
define('DB_USER', 'root');
define('DB_PASSWORD', '');
define('WP_CONTENT_DIR', getenv('DATA') . '/wordpress/wp-content');
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';

if (getenv('NETWORK')) {
    define('MULTISITE', true);
    define('SUBDOMAIN_INSTALL', false);
    define('DOMAIN_CURRENT_SITE', str_replace('http://', '', (string) getenv('ORIGIN')));
    define('PATH_CURRENT_SITE', '/');
}

if (getenv('REDIS')) {
    [$host, $port] = explode(':', getenv('REDIS'));
    define('WP_REDIS_HOST', $host);
    define('WP_REDIS_PORT', (int) $port);
    define('WP_REDIS_DATABASE', 1);
    define('WP_REDIS_READ_TIMEOUT', 15);
    define('WP_REDIS_FLUSH_TIMEOUT', 15);
}

// It sends no requests and no mail, and its pages name no other host.
foreach (
    [
    'pre_http_request' => fn (): WP_Error => new WP_Error('offline', 'offline'),
    'pre_wp_mail' => fn (): bool => true,
    'pre_option_show_avatars' => fn (): int => 0,
    'pre_option_permalink_structure' => fn (): string => '/%postname%/',
    ] as $hook => $function
) {
    $GLOBALS['wp_filter'][$hook][10][] = ['function' => $function, 'accepted_args' => 0];
}

require_once ABSPATH . 'wp-settings.php';
