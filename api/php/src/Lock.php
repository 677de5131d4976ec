<?php

declare(strict_types=1);

namespace Rondel\Sessions;

/**
 * Makes the requests of one user wait for each other.
 *
 * @internal
 */
final class Lock
{
    /** Names the request that has the session. */
    public const ATTRIBUTE = 'php-lock';

    private ?float $since = null;

    /** @param int $seconds how long to wait for each other request; 0 turns the lock off */
    public function __construct(private Client $client, private string $request, private int $seconds)
    {
    }

    /** Waits until no other request has the session. Returns it as it is then, or null if it has ended. */
    public function acquire(?Record $record): ?Record
    {
        $own = ['Base64' => base64_encode($this->request), 'ContentType' => 'text/plain'];
        $holder = null;
        $since = 0.0;
        while ($record !== null && $this->seconds > 0) {
            $now = microtime(true);
            $other = $record->attributes[self::ATTRIBUTE] ?? null;
            if ($other !== $holder) {
                [$holder, $since] = [$other, $now];
            }
            if ($holder !== null && $holder !== $own && $now - $since <= $this->seconds) {
                usleep(10_000);
            } elseif ($this->set($record, $own, "If-Match: $record->etag")) {
                $this->since = $now;
                break;
            }
            $record = Record::from($this->client->request('GET', "/$record->id"));
        }
        return $record;
    }

    public function release(?Record $record): void
    {
        [$since, $this->since] = [$this->since, null];
        // After that time another request may have the lock.
        if ($record !== null && $since !== null && microtime(true) - $since < $this->seconds) {
            $this->set($record, null, 'Idempotency-Key: ' . bin2hex(random_bytes(16)));
        }
    }

    /** @param array<string, string>|null $holder */
    private function set(Record $record, ?array $holder, string $header): bool
    {
        $body = Entries::json(['Attributes' => [self::ATTRIBUTE => $holder]]);
        return $this->client->request('PATCH', "/$record->id", $body, [$header]) !== null;
    }
}
