<?php

declare(strict_types=1);

namespace Rondel\Sessions;

/**
 * Finds and creates the sessions of one request.
 *
 * Rondel's proxy has one id for all applications of a host. Its session belongs to the application that creates it,
 * whose name is the session's group. The other PHP applications have theirs in PHP's cookie alone.
 *
 * @internal
 */
final class Records
{
    /** The API's longest duration, in seconds. */
    private const LONGEST = 10 * 365 * 24 * 3600;

    /** The proxy's cookie holds the session of another application, so this one must not change it. */
    private bool $taken = false;

    private bool $ended = false;

    /** @param string $proxied the id that the proxy has sent, or '' */
    public function __construct(private Client $client, public readonly string $proxied)
    {
    }

    /** Reports whether an id has the format of those that agents issue. */
    public static function isIssued(string $id): bool
    {
        return preg_match('/^A[Q-Za-f][\w-]{46}$/D', $id) === 1;
    }

    /** Returns the session with an id of PHP, and restarts its idle time. */
    public function find(#[\SensitiveParameter] string $id): ?Record
    {
        return $id === '' ? null : (self::isIssued($id) ? $this->get($id) : null) ?? $this->get(self::alias($id));
    }

    /** Does the same with an id of the API. The proxy restarts the idle time of its own session. */
    public function get(#[\SensitiveParameter] string $id): ?Record
    {
        return Record::from($this->client->request('GET', $id === $this->proxied ? "/$id" : "/$id?touch"));
    }

    /** Returns the browser's session: that of the proxy's cookie, or that of PHP's. */
    public function ofBrowser(#[\SensitiveParameter] string $cookie): ?Record
    {
        $record = $this->proxied === '' ? null : $this->get($this->proxied);
        $this->taken = false;
        if ($record !== null && ($record->id === $cookie || $record->group === self::group())) {
            return $record;
        }
        $own = $this->find($cookie);
        if ($record !== null && self::mayUse($record) && ($own === null || $own->attributes === [])) {
            return $record;
        }
        $this->taken = $record !== null;
        return $own;
    }

    /** Creates the first session of a browser, with the proxy's id if that is free. */
    public function begin(): Record
    {
        if ($this->proxied === '' || $this->taken) {
            return $this->create();
        }
        $record = $this->claim($this->proxied, ['Group' => self::group()]);
        // If the id has ended, a login beside this request may have given the proxy's cookie a new one, which stays.
        $this->ended = $record === null;
        $this->taken = $record !== null && !self::mayUse($record);
        return $record === null || $this->taken ? $this->create() : $record;
    }

    /** Reports whether begin() has found that the proxy's id has ended. */
    public function hasEnded(): bool
    {
        return $this->ended;
    }

    /** Creates a session with a new id: an empty one, or a copy. */
    public function create(?Record $original = null): Record
    {
        $body = ['Group' => $original->group ?? self::group(), 'Attributes' => (object) $original?->contents()];
        return Record::from($this->client->request('POST', '', Entries::json($body + $this->properties())))
            ?? throw new SessionException('the agent has not created it');
    }

    /** Returns the session with an id that the application has chosen, and creates it if there is none. */
    public function choose(#[\SensitiveParameter] string $id): ?Record
    {
        return $this->claim(self::alias($id), $this->properties());
    }

    /** Has the proxy put an id into its cookie. With one that it does not accept, it deletes the cookie. */
    public function announce(#[\SensitiveParameter] string $id): void
    {
        if ($this->proxied !== '' && !$this->taken && !headers_sent()) {
            header('Rondel-Session: ' . (self::isIssued($id) ? $id : 'drop'));
        }
    }

    /** @param array<string, string> $properties they count if this request is the first to write the session */
    private function claim(#[\SensitiveParameter] string $id, array $properties): ?Record
    {
        $body = Entries::json($properties + ['Attributes' => new \stdClass()]);
        return $this->client->request('PATCH', "/$id", $body) === null ? null : $this->get($id);
    }

    /** @return array<string, string> */
    private function properties(): array
    {
        $idle = min(self::LONGEST, max(1, (int) ini_get('session.gc_maxlifetime')));
        // PHP knows no maximum age, only the time since the last use.
        $life = ['TTL' => $idle . 's', 'MaxAge' => self::LONGEST . 's'];
        return ['Group' => self::group()] + ($this->proxied === '' ? $life : []);
    }

    private static function mayUse(Record $record): bool
    {
        return $record->group === self::group() || !str_starts_with($record->group, 'php:');
    }

    /** Names the application by its cookie, which is what keeps applications apart with PHP's files. */
    public static function group(): string
    {
        return 'php:' . (string) session_name() . (string) ini_get('session.cookie_path');
    }

    private static function alias(#[\SensitiveParameter] string $id): string
    {
        return 'app:php-' . hash('sha256', $id);
    }
}
