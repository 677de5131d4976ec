<?php

declare(strict_types=1);

require __DIR__ . '/common.php';

$page = substr(parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH), 1);
if ($handler = handler()) {
    session_set_save_handler($handler);
}
session_start(['save_path' => getenv('DIR'), 'cookie_samesite' => 'Strict', 'cookie_lifetime' => 3600]);
if ($page === 'login') {
    session_regenerate_id(true);
    $_SESSION['user'] = $_POST['user'];
    $handler?->setPrincipal($_POST['user']);
} elseif ($page === 'logout') {
    session_destroy();
}
$put = fn($name, $value) => $_SESSION[$name] = $value;
echo json_encode(serve($page, $_SESSION['user'] ?? null, fn($name) => $_SESSION[$name] ?? null, $put));
