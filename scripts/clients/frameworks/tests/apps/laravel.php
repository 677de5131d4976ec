<?php

// A Laravel application with the middleware of its group "web", and the guard that keeps logins in the session.

declare(strict_types=1);

use Illuminate\Auth;
use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Foundation;
use Illuminate\Http\Request;
use Illuminate\Support\Facades;

require 'Illuminate/autoload.php';
require __DIR__ . '/common.php';

$app = new Foundation\Application(getenv('DIR'));
$app->instance('env', 'production');
$app->instance('config', new Illuminate\Config\Repository([
    'app' => ['key' => getenv('SITE'), 'cipher' => 'AES-256-CBC'],
    'logging' => ['default' => 'stderr', 'channels' => ['stderr' => ['driver' => 'errorlog']]],
    'view' => ['paths' => [], 'compiled' => getenv('DIR')],
    'auth' => [
        'defaults' => ['guard' => 'web'],
        'guards' => ['web' => ['driver' => 'session', 'provider' => 'users']],
        'providers' => ['users' => ['driver' => 'names']],
    ],
    'session' => [
        'driver' => getenv('STORE') === 'rondel' ? 'rondel' : 'file', 'files' => getenv('DIR'), 'lifetime' => 120,
        'cookie' => 'shop_session', 'path' => '/', 'domain' => null, 'same_site' => 'strict', 'lottery' => [2, 100],
        'expire_on_close' => false,
    ],
]));
$app->singleton(ExceptionHandler::class, Foundation\Exceptions\Handler::class);
Facades\Facade::setFacadeApplication($app);
foreach (['Auth', 'Cookie', 'Encryption', 'Filesystem', 'Hashing', 'Session', 'View'] as $name) {
    $app->register("Illuminate\\$name\\" . ($name === 'Hashing' ? 'Hash' : $name) . 'ServiceProvider');
}
$app->instance('request', $request = Request::capture());
$app->bootstrapWith([Foundation\Bootstrap\BootProviders::class]);

$user = fn(string $name) => new Auth\GenericUser(['id' => $name, 'remember_token' => '']);
Facades\Auth::provider('names', fn() => new class ($user) extends Auth\EloquentUserProvider {
    public function __construct(private Closure $user)
    {
    }

    public function retrieveById($identifier)
    {
        return ($this->user)($identifier);
    }
});
if ($handler = handler(lifetime: config('session.lifetime') * 60)) {
    Facades\Session::extend('rondel', fn() => $handler);
    Facades\Event::listen(fn(Auth\Events\Authenticated $e) => $handler->setPrincipal($e->user->getAuthIdentifier()));
    Facades\Event::listen(fn(Auth\Events\Logout $e) => $handler->setPrincipal(''));
}

Facades\Route::middleware([
    Illuminate\Cookie\Middleware\EncryptCookies::class, Illuminate\Session\Middleware\StartSession::class,
])->any('/{page}', function (Request $request, string $page) use ($user) {
    $session = $request->session();
    if ($page === 'login') {
        Facades\Auth::login($user($request->input('user')));
        $session->regenerate();
    } elseif ($page === 'logout') {
        Facades\Auth::logout();
        $session->invalidate();
    }
    return json_encode(serve($page, Facades\Auth::id(), $session->get(...), $session->put(...)));
});
$kernel = new Foundation\Http\Kernel($app, $app['router']);
$kernel->terminate($request, $kernel->handle($request)->send());
