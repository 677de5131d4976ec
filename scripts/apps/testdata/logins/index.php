<?php

// A Symfony site that leaves its logins to the proxy.

use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\HttpFoundation\Request;
use Symfony\Component\HttpFoundation\RequestStack;
use Symfony\Component\HttpFoundation\Response;
use Symfony\Component\HttpKernel\Controller\ControllerResolver;
use Symfony\Component\HttpKernel\EventListener\RouterListener;
use Symfony\Component\HttpKernel\Exception\NotFoundHttpException;
use Symfony\Component\HttpKernel\HttpKernel;
use Symfony\Component\Routing\Matcher\UrlMatcher;
use Symfony\Component\Routing\RequestContext;
use Symfony\Component\Routing\Route;
use Symfony\Component\Routing\RouteCollection;

require 'Symfony/Component/HttpKernel/autoload.php';
require 'Symfony/Component/Routing/autoload.php';

$routes = new RouteCollection();
foreach (['cart' => '/cart', 'admin' => '/admin/{rest<.+>}', 'report' => '/reports/{rest}'] as $name => $path) {
    $routes->add($name, new Route($path, ['_controller' => fn (string $rest = '') => new Response(trim("$name $rest"))]));
}
$events = new EventDispatcher();
$events->addSubscriber(new RouterListener(new UrlMatcher($routes, new RequestContext()), new RequestStack(), debug: false));

try {
    (new HttpKernel($events, new ControllerResolver()))->handle(Request::createFromGlobals())->send();
} catch (NotFoundHttpException) {
    http_response_code(404);
}
