<?php
// The demo's shop: php -d shop="HOST:PORT NAME MEMBER URL..." -S HOST:PORT shop.php
[, $name, $member] = $arguments = explode(' ', get_cfg_var('shop'));
$agents = array_slice($arguments, 3);

// Sends a request to the first agent that can process it. With its key, a repeated change counts once.
function session(array $agents, string $method, string $path = ''): array
{
    $key = $_SERVER['HTTP_IDEMPOTENCY_KEY'] ?? $_SERVER['HTTP_RONDEL_REQUEST_ID'];
    $context = stream_context_create(['http' => [
        'method' => $method, 'header' => "Idempotency-Key: $key", 'timeout' => 2.5, 'ignore_errors' => true,
    ]]);
    foreach ($agents as $agent) {
        $response = @fopen("$agent/v1/sessions/{$_SERVER['HTTP_RONDEL_SESSION']}$path", 'r', false, $context);
        if (!$response) {
            continue; // this agent is down
        }
        $status = (int) explode(' ', stream_get_meta_data($response)['wrapper_data'][0])[1];
        $value = json_decode(stream_get_contents($response), true);
        if ($status === 404 && $method !== 'POST') {
            return [200, []]; // the cart is empty
        }
        if ($status < 300 && $value) {
            return [200, $value];
        }
        if ($status >= 300 && $status !== 503 && $status !== 504) {
            return [502, ['Error' => $value['Error'] ?? "status $status"]];
        }
    }
    return [503, ['Error' => 'no agent can process the request now']];
}

$url = $_SERVER['REQUEST_URI'];
if ($url === '/' || $url === '/health') {
    readfile(__DIR__ . '/page.html');
    exit;
}
if (empty($_SERVER['HTTP_RONDEL_SESSION'])) {
    [$status, $value] = [400, ['Error' => 'this request did not come through a Rondel proxy']];
} elseif ($url === '/cart.json') {
    [$status, $value] = session($agents, 'GET');
} elseif ($_SERVER['REQUEST_METHOD'] !== 'POST' || !preg_match('~^/(add|remove)\?item=(\w+)$~D', $url, $change)) {
    [$status, $value] = [404, ['Error' => 'the request names no product, as in /add?item=tea']];
} elseif ($change[1] === 'add') {
    [$status, $value] = session($agents, 'POST', "/attributes/$change[2]/incr");
} else {
    [$status, $value] = session($agents, 'DELETE', "/attributes/$change[2]");
}
http_response_code($status);
header('Content-Type: application/json');
echo json_encode(['ID' => $_SERVER['HTTP_RONDEL_SESSION'] ?? '', 'Instance' => $name, 'Member' => $member, 'PID' => getmypid()] + $value);
