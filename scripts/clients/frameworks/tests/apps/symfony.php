<?php

// A Symfony application with the login form and the logout of its security bundle.

declare(strict_types=1);

use Rondel\Sessions\Handler;
use Symfony\Bundle\FrameworkBundle\FrameworkBundle;
use Symfony\Bundle\SecurityBundle\SecurityBundle;
use Symfony\Component\HttpFoundation\JsonResponse;
use Symfony\Component\HttpFoundation\Request;
use Symfony\Component\Security\Core\User\InMemoryUser;

require 'Symfony/Bundle/FrameworkBundle/autoload.php';
require 'Symfony/Bundle/SecurityBundle/autoload.php';
require __DIR__ . '/common.php';
require __DIR__ . '/SymfonyKernel.php';

$kernel = new App\SymfonyKernel('prod', false);
$kernel->bundleList = [new FrameworkBundle(), new SecurityBundle()];
$kernel->configure = function ($container) {
    $session = ['storage_factory_id' => 'session.storage.factory.native', 'cookie_samesite' => 'strict'];
    $session += ['handler_id' => 'session.handler.native_file', 'save_path' => getenv('DIR')];
    if (getenv('STORE') === 'rondel') {
        $container->services()->set(Handler::class)->public()
            ->args(['$site' => getenv('SITE'), '$timeout' => (int) getenv('TIMEOUT')]);
        $session['handler_id'] = Handler::class;
    }
    $container->extension('framework', ['secret' => getenv('SITE'), 'session' => $session]);
    $users = array_fill_keys(['ada', 'bob', 'eve'], ['password' => 'secret', 'roles' => ['ROLE_USER']]);
    $login = ['check_path' => '/login', 'username_parameter' => 'user', 'password_parameter' => 'password'];
    $container->extension('security', [
        'enable_authenticator_manager' => true,
        'password_hashers' => [InMemoryUser::class => 'plaintext'],
        'providers' => ['users' => ['memory' => ['users' => $users]]],
        'firewalls' => ['main' => ['form_login' => $login, 'logout' => ['path' => '/logout']]],
    ]);
};
$kernel->serve = function (Request $request, string $page, $security, $services) {
    $user = $security->getToken()?->getUserIdentifier();
    $session = $request->getSession();
    if ($user && $services->has(Handler::class)) {
        $services->get(Handler::class)->setPrincipal($user);
    }
    return new JsonResponse(json_encode(serve($page, $user, $session->get(...), $session->set(...))), json: true);
};
$request = Request::createFromGlobals();
$kernel->terminate($request, $kernel->handle($request)->send());
