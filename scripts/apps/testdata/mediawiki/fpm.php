<?php

declare(strict_types=1);

require __DIR__ . '/settings.php';

$wgServer = getenv('ORIGIN');
$wgArticlePath = '/wiki/$1';
$wgEnableUploads = true;
$wgUploadDirectory = getenv('DATA') . '/mediawiki/images';
$wgUseImageMagick = false;
