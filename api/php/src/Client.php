<?php

declare(strict_types=1);

namespace Rondel\Sessions;

/** Sends requests to the first agent that responds. */
final class Client
{
    private const TRY_TIMEOUT = 2; // seconds

    /** @var list<string> */
    private array $agents = [];
    private ?\CurlHandle $curl = null;

    /**
     * @param string|list<string>|null $addresses agents; a string has them separated by commas
     * @param float $timeout seconds for one request, with all repetitions
     */
    public function __construct(string|array|null $addresses = null, private float $timeout = 10)
    {
        $addresses = $addresses ?: getenv('RONDEL_HTTP_ADDR') ?: '127.0.0.1:8700';
        foreach (is_array($addresses) ? $addresses : explode(',', $addresses) as $address) {
            if (!preg_match('~^(https?://)?([\w.-]+|\[[\w:.]+\])(:\d+)?/?$~', trim($address), $parts)) {
                throw new \InvalidArgumentException("\"$address\" is not the address of an agent; write it like 127.0.0.1:8700");
            }
            $this->agents[] = ($parts[1] ?: 'http://') . $parts[2] . ($parts[3] ?? ':8700');
        }
    }

    /**
     * Returns the agent's response, its Text and its ETag. Returns null if there is no such session, or if it has
     * changed since the version in If-Match. Traces in logs do not show sensitive parameters.
     *
     * @param list<string> $headers
     */
    public function request(
        string $method,
        #[\SensitiveParameter] string $path,
        #[\SensitiveParameter] string $json = '',
        array $headers = [],
    ): ?array {
        if ($json !== '') {
            $headers[] = 'Content-Type: application/json';
        }
        $send = function_exists('curl_init') ? $this->curl(...) : $this->stream(...);
        $deadline = microtime(true) + $this->timeout;
        for ($try = 1;; $try++) {
            $agent = $this->agents[0];
            [$status, $text, $etag] = $send($method, "$agent/v1/sessions$path", $json, $headers);
            $response = json_decode($text, true);
            if (is_array($response) && $status !== 502 && $status !== 503 && $status !== 504) {
                if ($status < 300) {
                    return $response + ['ETag' => $etag, 'Text' => $text];
                }
                $reason = $response['Code'] ?? '';
                if ($reason === 'unknown_session' || $reason === 'version_mismatch') {
                    return null;
                }
                throw new SessionException($response['Error'] ?? "status $status from $agent, which is not an agent of Rondel", $reason);
            }
            if (microtime(true) > $deadline) {
                $problem = $response['Error'] ?? ($status ? "status $status" : $text);
                throw new SessionException("no agent has served it within $this->timeout s; the last one, $agent: $problem; "
                    . 'start an agent there, or name others in RONDEL_HTTP_ADDR');
            }
            $this->agents[] = array_shift($this->agents); // the next requests go to the next agent too
            if ($try % count($this->agents) === 0) {
                usleep(min(50_000 * $try, 500_000));
            }
        }
    }

    /** Sends a request once. Returns the status, the text and the ETag; status 0 and a reason if there is no response. */
    private function curl(string $method, #[\SensitiveParameter] string $url, #[\SensitiveParameter] string $body, array $headers): array
    {
        $etag = '';
        $this->curl ??= curl_init(); // it keeps connections
        curl_reset($this->curl);
        curl_setopt_array($this->curl, [
            CURLOPT_URL => $url,
            CURLOPT_CUSTOMREQUEST => $method,
            CURLOPT_HTTPHEADER => $headers,
            CURLOPT_PROXY => '',
            CURLOPT_RETURNTRANSFER => true,
            CURLOPT_TIMEOUT => self::TRY_TIMEOUT,
            CURLOPT_HEADERFUNCTION => function ($_, string $line) use (&$etag): int {
                $etag = self::etag($line) ?? $etag;
                return strlen($line);
            },
        ] + ($body === '' ? [] : [CURLOPT_POSTFIELDS => $body]));
        $text = curl_exec($this->curl);
        return $text === false ? [0, curl_error($this->curl), ''] : [curl_getinfo($this->curl, CURLINFO_RESPONSE_CODE), $text, $etag];
    }

    /** Does the same without the extension. */
    private function stream(string $method, #[\SensitiveParameter] string $url, #[\SensitiveParameter] string $body, array $headers): array
    {
        $problem = 'no response';
        set_error_handler(function (int $_, string $message) use (&$problem): bool {
            $problem = preg_replace('~^.*\): ~', '', $message); // without the URL, which has the session's id
            return true;
        });
        try {
            $stream = fopen($url, 'r', false, stream_context_create(['http' => [
                'method' => $method, 'header' => $headers, 'content' => $body,
                'protocol_version' => 1.1, 'timeout' => self::TRY_TIMEOUT, 'ignore_errors' => true, 'follow_location' => 0,
            ]]));
            $text = $stream ? stream_get_contents($stream) : false;
        } finally {
            restore_error_handler();
        }
        if ($text === false) {
            return [0, $problem, ''];
        }
        $lines = stream_get_meta_data($stream)['wrapper_data'];
        return [(int) explode(' ', $lines[0])[1], $text, implode(array_map(self::etag(...), $lines))];
    }

    private static function etag(string $line): ?string
    {
        return stripos($line, 'ETag:') === 0 ? trim(substr($line, 5)) : null;
    }
}
