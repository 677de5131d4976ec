<?php

// For applications without Composer.
foreach (['Client', 'Entries', 'Handler', 'Session', 'SessionException'] as $class) {
    require_once __DIR__ . "/src/$class.php";
}
