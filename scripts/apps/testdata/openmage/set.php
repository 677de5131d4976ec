<?php

// Usage: php set.php PATH VALUE
// Writes a setting to the database. The shop uses it once its cache has been flushed.
require 'app/bootstrap.php';
require 'app/Mage.php';

Mage::app('admin')->getConfig()->saveConfig($argv[1], $argv[2]);
