<?php

// Laravel's sessions and cache, with the connections of its default configuration.

use Illuminate\Cache\RateLimiter;
use Illuminate\Cache\RedisStore;
use Illuminate\Cache\Repository;
use Illuminate\Container\Container;
use Illuminate\Redis\RedisManager;
use Illuminate\Session\CacheBasedSessionHandler;
use Illuminate\Session\Store;

foreach (['Session', 'Redis', 'Cache', 'Container'] as $part) {
    require "Illuminate/$part/autoload.php";
}

[$host, $port] = explode(':', getenv('REDIS'));
$redis = new RedisManager(new Container(), 'phpredis', [
    'options' => ['prefix' => 'laravel-database-'],
    'default' => ['host' => $host, 'port' => $port, 'database' => 0],
    'cache' => ['host' => $host, 'port' => $port, 'database' => 1],
]);
$cache = new Repository((new RedisStore($redis, 'app', 'cache'))->setLockConnection('default'));
$handler = new CacheBasedSessionHandler(new Repository(new RedisStore($redis, 'app')), 120);
$session = new Store('app', $handler, $_COOKIE['app'] ?? null);

$session->start();
if ($_SERVER['REQUEST_URI'] === '/login') {
    $session->put('name', $_POST['name']);
    setcookie('app', $session->getId());
}
$session->save();
$name = $session->get('name');
if ($name === null) {
    http_response_code(401);
    exit;
}
// Enters the funnel until it is full, and returns how often that was.
$enter = function () use (&$enter, $redis): int {
    return $redis->connection($_POST['connection'])->funnel($_POST['funnel'])->limit(2)->releaseAfter(3600)->block(0)
        ->then(fn () => 1 + $enter(), fn () => 0);
};
$items = array_map(fn ($i) => "item:$i", range(1, 1500)); // Laravel flushes 1,000 at a time
echo json_encode(match ($_SERVER['REQUEST_URI']) {
    '/login' => $name,
    '/limited' => (new RateLimiter($cache))->attempt("limit:$name", 10, fn () => $name, 3600)
        ?: http_response_code(429),
    '/put-many' => $cache->putMany(["a:$name" => 'tea', "b:$name" => 'milk'], 3600),
    '/many' => implode(',', $cache->many(["a:$name", "b:$name"])),
    '/lock' => $cache->lock("lock:$name", 3600, $name)->get(),
    '/release' => $cache->restoreLock("lock:$name", $name)->release(),
    '/add-tagged' => $cache->tags($name)->add('cart', 'tea', 3600),
    '/fill-tag' => $cache->tags($name)->putMany(array_fill_keys($items, 'tea'), 3600),
    '/count-tagged' => count(array_filter($cache->tags($name)->many($items))),
    '/flush-tag' => $cache->tags($name)->flush(),
    '/funnel' => $enter(),
    '/put-large' => $cache->put("large:$name", str_repeat('x', $_POST['megabytes'] * 1000000), 3600),
    '/large' => strspn($cache->get("large:$name", ''), 'x'),
    '/flush' => $cache->flush(),
});
