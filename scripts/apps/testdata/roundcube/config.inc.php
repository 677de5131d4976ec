<?php

declare(strict_types=1);

$config = [
    'db_dsnw' => 'sqlite:///' . getenv('DATA') . '/roundcube.db',
    'des_key' => 'the-same-on-all-machines',
    'imap_host' => getenv('IMAP'),
    'log_dir' => getenv('DATA'),
    'temp_dir' => getenv('DATA'),
    'session_storage' => 'redis',
    'redis_hosts' => [getenv('REDIS')],
];
