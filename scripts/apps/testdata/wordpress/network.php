<?php

// Without NETWORK this installs WordPress and creates a network. With it, it adds the site /news/.

declare(strict_types=1);

$domain = str_replace('http://', '', (string) getenv('ORIGIN'));
$_SERVER['HTTP_HOST'] = $domain;
$_SERVER['REQUEST_URI'] = '/';
define('WP_INSTALLING', true);
define('WP_SITEURL', getenv('ORIGIN'));
require 'wp-load.php';
require 'wp-admin/includes/upgrade.php';

if (getenv('NETWORK')) {
    // This version would drop the port from the domain.
    add_filter('wp_normalize_site_data', fn (array $site): array => ['domain' => $domain] + $site, 20);
    $result = wpmu_create_blog($domain, '/news/', 'News', 1, ['public' => 1]);
    update_site_option('upload_filetypes', 'png');
} else {
    wp_install('Blog', 'Admin', 'admin@example.com', true, '', getenv('PASSWORD'));
    foreach ($wpdb->tables('ms_global') as $table => $name) {
        $wpdb->$table = $name;
    }
    install_network();
    $result = populate_network(1, $domain, 'admin@example.com', 'Network');
}
if (is_wp_error($result)) {
    throw new RuntimeException($result->get_error_message());
}
