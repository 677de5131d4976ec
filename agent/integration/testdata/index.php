<?php

declare(strict_types=1);

header('Shop: ' . getenv('SHOP'));
switch ($_GET['do'] ?? basename($_SERVER['REQUEST_URI'])) {
    case 'status':
        http_response_code((int) $_GET['code']);
        setcookie('a', '1');
        setcookie('b', '2');
        break;
    case 'redirect':
        header('Location: /elsewhere');
        break;
    case 'echo':
        echo file_get_contents('php://input');
        break;
    case 'save': // the length of the body
        ignore_user_abort(true);
        $in = fopen('php://input', 'r');
        for ($length = 0; !feof($in); $length += strlen(fread($in, 8192))) {
            if (isset($_GET['progress'])) {
                echo '.';
                flush();
            }
        }
        file_put_contents(getenv('MARKS') . '/saved-' . $_GET['mark'], (string) $length);
        break;
    case 'large':
        usleep((int) ($_GET['after'] ?? 0));
        echo implode(',', range(1, 200000));
        break;
    case 'fatal':
        throw new Exception('broken');
    case 'file':
        echo __FILE__;
        break;
    case 'up':
        echo 'the application is up';
        break;
    case 'stream':
        while (true) {
            echo "event\n";
            flush();
            usleep(20000);
        }
        // no break
    case 'crash': // once for each mark
        if (@mkdir(getenv('MARKS') . '/' . $_GET['mark'])) {
            exec('kill -9 ' . getmypid());
        }
        break;
    default:
        ksort($_SERVER);
        foreach (array_filter($_SERVER, 'is_string') as $name => $value) {
            echo "$name=$value\n";
        }
        echo json_encode($_POST);
}
