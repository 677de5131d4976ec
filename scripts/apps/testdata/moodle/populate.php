<?php

// Creates a course, with a teacher for each argument.

define('CLI_SCRIPT', true);
require './config.php';
require_once "$CFG->libdir/testing/generator/lib.php";

$generator = new testing_data_generator();
$course = $generator->create_course();
foreach (array_slice($argv, 1) as $name) {
    $user = ['username' => strtolower($name), 'firstname' => $name, 'password' => getenv('PASSWORD')];
    $generator->create_and_enrol($course, 'editingteacher', $user);
}
