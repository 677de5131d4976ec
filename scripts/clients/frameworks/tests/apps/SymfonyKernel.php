<?php

declare(strict_types=1);

namespace App;

use Symfony\Bundle\FrameworkBundle\Kernel\MicroKernelTrait;
use Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator;
use Symfony\Component\HttpFoundation\Request;
use Symfony\Component\HttpKernel\Kernel;
use Symfony\Component\Routing\Loader\Configurator\RoutingConfigurator;

/** Takes all that symfony.php says. */
final class SymfonyKernel extends Kernel
{
    use MicroKernelTrait;

    public array $bundleList;
    public \Closure $configure;
    public \Closure $serve;

    public function registerBundles(): iterable
    {
        return $this->bundleList;
    }

    public function getProjectDir(): string
    {
        return getenv('DIR');
    }

    public function page(Request $request, string $page)
    {
        return ($this->serve)($request, $page, $this->container->get('tokens'), $this->container);
    }

    private function configureContainer(ContainerConfigurator $container): void
    {
        ($this->configure)($container);
        $container->services()->alias('tokens', 'security.token_storage')->public();
    }

    private function configureRoutes(RoutingConfigurator $routes): void
    {
        $routes->add('page', '/{page}')->controller('kernel::page');
    }
}
