<?php

require getenv('DATA') . '/LocalSettings.php';

$wgObjectCaches['redis'] = [
    'servers' => [getenv('REDIS')],
    'factory' => fn ($params) => new class ($params) extends RedisBagOStuff {
        public function __construct(array $params)
        {
            parent::__construct($params);
            $this->redisPool = RedisConnectionPool::singleton(['serializer' => 'none', 'readTimeout' => 15]);
        }
    },
];
$wgSessionCacheType = 'redis';
$wgMainCacheType = 'redis';
$wgParserCacheType = 'redis';

$wgServer = 'http://localhost';
$wgCacheDirectory = getenv('DATA') . '/cache';
$wgShowExceptionDetails = true;
$wgPingback = false;
$wgUseInstantCommons = false;
$wgEnableEmail = false;
