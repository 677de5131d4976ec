<?php

// Makes Redis the application cache, as the page "Caching > Configuration" does.

define('CLI_SCRIPT', true);
require './config.php';

$writer = core_cache\config_writer::instance();
$writer->add_store_instance('redis', 'redis', ['server' => getenv('REDIS'), 'connectiontimeout' => 15]);
$writer->set_mode_mappings([
    core_cache\store::MODE_APPLICATION => ['redis'],
    core_cache\store::MODE_SESSION => ['default_session'],
    core_cache\store::MODE_REQUEST => ['default_request'],
]);
