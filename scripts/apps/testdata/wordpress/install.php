<?php

// Installs WordPress with the plugin Redis Object Cache, and a user for each argument.

declare(strict_types=1);

$_SERVER['HTTP_HOST'] = 'localhost';
define('WP_INSTALLING', true);
define('WP_SITEURL', getenv('ORIGIN'));
require 'wp-load.php';
require 'wp-admin/includes/upgrade.php';

wp_install('Blog', 'Admin', 'admin@example.com', true, '', getenv('PASSWORD'));
foreach (array_slice($argv, 1) as $name) {
    wp_create_user($name, getenv('PASSWORD'));
}
update_option('active_plugins', ['redis-cache/redis-cache.php']);
