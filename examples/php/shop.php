<?php
// A shop that keeps its users' carts in Rondel: php -S 127.0.0.1:8080 shop.php
require __DIR__ . '/../../api/php/autoload.php'; // with Composer: vendor/autoload.php

if ($_SERVER['REQUEST_URI'] === '/health') {
    exit; // the agent's health check has no session
}
session_set_save_handler(new Rondel\Sessions\Handler(site: 'shop'));
session_start();

$value = json_decode(file_get_contents('php://input'));
switch ($_SERVER['REQUEST_URI']) {
    case '/':
        echo json_encode((object) $_SESSION);
        break;
    case '/add':
        $_SESSION['cart'][] = $value;
        break;
    case '/login':
        session_regenerate_id(true); // nobody who knows the old id is logged in too
        $_SESSION['user'] = $value;
        break;
    case '/logout':
        session_destroy();
        setcookie(session_name(), '', ['path' => '/']);
}
