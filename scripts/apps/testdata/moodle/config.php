<?php

$CFG = new stdClass();
$CFG->dbtype = 'mariadb';
$CFG->dbhost = 'localhost';
$CFG->dbname = 'moodle';
$CFG->dbuser = 'root';
$CFG->dbpass = '';
$CFG->dboptions = ['dbsocket' => getenv('DATABASE')];
$CFG->prefix = 'mdl_';
$CFG->wwwroot = getenv('ORIGIN');
$CFG->dataroot = getenv('DATA');
$CFG->debug = E_ERROR | E_WARNING;
$CFG->debugdisplay = true;

// It sends no requests and no mail.
$CFG->disableupdatenotifications = true;
$CFG->noemailever = true;

if (getenv('REDIS')) {
    $CFG->session_handler_class = '\core\session\redis';
    [$CFG->session_redis_host, $CFG->session_redis_port] = explode(':', getenv('REDIS'));
    $CFG->session_redis_database = 1;
    $CFG->session_redis_connection_timeout = 15;
    // Real machines share this file, because each has its agent at the same address.
    $CFG->altcacheconfigpath = getenv('DATA') . '/muc/' . getenv('REDIS') . '.php';
}

require_once __DIR__ . '/lib/setup.php';
