<?php

declare(strict_types=1);

require getenv('LIBRARIES') . '/php/autoload.php';

/** Returns Rondel's handler, or null for the stock store. */
function handler(mixed ...$options): ?Rondel\Sessions\Handler
{
    $options += ['site' => getenv('SITE'), 'timeout' => (int) getenv('TIMEOUT')];
    return getenv('STORE') === 'rondel' ? new Rondel\Sessions\Handler(...$options) : null;
}

/** Serves the pages that are the same in all frameworks. */
function serve(string $page, ?string $user, callable $get, callable $put): mixed
{
    $cart = $get('cart');
    if ($page === 'add') {
        $put('cart', $_GET['item']);
    } elseif ($page === 'count') {
        $put('n', $get('n') + 1);
        return $get('n');
    } elseif ($page === 'submit' || $page === 'slow') {
        for (touch($_GET['gate']); file_exists($_GET['gate']); usleep(10_000)) {
            clearstatcache();
        }
        $put('cart', 'used');
        return $cart;
    }
    return ['user' => $user, 'cart' => $cart];
}
