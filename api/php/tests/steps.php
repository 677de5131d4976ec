<?php

// Runs one step of a scenario of PlatformTest, with the store that the host names.

declare(strict_types=1);

$store = strtok($_SERVER['HTTP_HOST'], '.');
if (!isset($_GET['step'])) {
    exit('null');
}
set_error_handler(fn(int $level, string $message) => throw new ErrorException($message));
if ($store !== 'files') {
    require $store === 'released' ? getenv('PREVIOUS_CLIENTS') . '/php/autoload.php' : __DIR__ . '/../autoload.php';
    $options = $store === 'released' ? [] : ['site' => 'shop', 'lock' => $store === 'locked'];
    session_set_save_handler(new Rondel\Sessions\Handler(...$options));
}
$result = require session_save_path() . '/' . basename($_GET['step']) . '.php';
$entries = $_SESSION ?? [];
ksort($entries, SORT_STRING);
echo json_encode(addcslashes(serialize([$result, $entries]), "\0..\37\177..\377"));
