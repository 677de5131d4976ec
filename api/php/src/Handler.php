<?php

declare(strict_types=1);

namespace Rondel\Sessions;

/**
 * Keeps $_SESSION in Rondel: session_set_save_handler(new Rondel\Sessions\Handler()).
 *
 * Each top-level entry of $_SESSION is stored separately, and only entries that have changed are sent. So requests
 * of one user that run at the same time keep each other's changes.
 */
final class Handler implements \SessionHandlerInterface, \SessionIdInterface, \SessionUpdateTimestampHandlerInterface
{
    private Client $client;
    private Records $records;
    private Lock $lock;
    private bool $strict; // the application itself has set session.use_strict_mode
    private string $request; // names this request in the keys of its changes
    private int $changes = 0;
    private int $rotations = 0;
    private string $id = ''; // PHP's id of the session that was read last
    private ?Record $record = null; // that session; null if it has ended
    private array $attributes = []; // its entries, as the agents have them
    private ?Record $next = null; // what validateId() or create_sid() has found for read()
    private ?SessionException $failure = null; // why they have found nothing
    private bool $searched = false; // the browser's cookies were looked up since open()
    private bool $quiet = false; // the client keeps only the proxy's cookie, so PHP's is not sent again
    private bool $rotates = false; // session_regenerate_id() is to end the old id

    /**
     * Call this before session_start().
     *
     * @param string|list<string>|null $addresses agents (default: RONDEL_HTTP_ADDR, else 127.0.0.1:8700)
     * @param float $timeout seconds for one operation, with all repetitions
     * @param int $lock if not 0, requests of one user wait for each other, as with PHP's files, but for at most this
     *                  many seconds for each one
     */
    public function __construct(string|array|null $addresses = null, float $timeout = 10, int $lock = 0)
    {
        $this->client = new Client($addresses, $timeout);
        $proxied = Records::isIssued($_SERVER['HTTP_RONDEL_SESSION'] ?? '') ? $_SERVER['HTTP_RONDEL_SESSION'] : '';
        $this->records = new Records($this->client, $proxied);
        $this->request = bin2hex(random_bytes(16));
        ini_set('session.serialize_handler', 'php_serialize');
        // Accept no ids from browsers that the agents do not know.
        $this->strict = filter_var(ini_set('session.use_strict_mode', '1'), FILTER_VALIDATE_BOOL);
        if ($proxied !== '') {
            $this->request = $_SERVER['HTTP_RONDEL_REQUEST_ID'] ?? $this->request;
            // PHP's cookie has the same id as the proxy's, so it needs the same protection.
            ini_set('session.cookie_httponly', '1');
            ini_set('session.cookie_samesite', ini_get('session.cookie_samesite') ?: 'Lax');
            if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
                ini_set('session.cookie_secure', '1');
            }
        }
        $this->lock = new Lock($this->client, $this->request, $lock);
    }

    /** Adds to a number in $_SESSION, exactly once, and returns the result. */
    public function increment(string $name, int|float $by = 1): int|float
    {
        return $_SESSION[$name] = $this->attributes[$name] = $this->apply($name, 'incr', ['By' => $by])['Value'];
    }

    /** Appends to a list in $_SESSION, exactly once. Values that other requests append are kept. */
    public function append(string $name, mixed $value): void
    {
        if (!Entries::isJson($value)) {
            throw new \InvalidArgumentException('append() needs a value that JSON can hold, such as a string or an array');
        }
        $this->apply($name, 'append', ['Value' => $value]);
        $_SESSION[$name] = $this->attributes[$name] = [...$_SESSION[$name] ?? [], $value];
    }

    public function open(string $path, string $name): bool
    {
        $this->searched = $this->quiet = false;
        return true;
    }

    /** Tells PHP whether to accept an id. If not, PHP calls create_sid(). */
    public function validateId(#[\SensitiveParameter] string $id): bool
    {
        if (self::within('session_regenerate_id') || self::within('session_create_id')) {
            return false; // PHP asks whether a new id is in use
        }
        try {
            if ($id === $this->id && $this->record !== null) {
                return ($this->next = $this->records->find($id)) !== null;
            }
            if (!self::isFromBrowser($id)) {
                return ($this->next = $this->switchTo($id, !$this->strict)) !== null;
            }
            $this->search($id);
            // The session of the proxy's cookie goes first. create_sid() returns its id.
            return $this->next !== null && ($this->next->id === $id || $this->next->id !== $this->records->proxied);
        } catch (SessionException $error) {
            $this->failure = $error; // thrown here, it would not keep PHP from replacing the cookie
            return true;
        }
    }

    /** Returns an id: the proxy's, that of a new session, or for session_create_id() one without a session. */
    public function create_sid(): string
    {
        if (self::within('session_create_id')) {
            return bin2hex(random_bytes(16));
        }
        if (self::within('session_regenerate_id')) {
            $this->next = $this->regenerate();
        } elseif ($this->id !== '' && $this->record === null) { // after session_destroy()
            $this->next = $this->records->create();
        } else {
            return $this->start();
        }
        $this->records->announce($this->next->id);
        return $this->next->id;
    }

    public function read(#[\SensitiveParameter] string $id): string
    {
        [$record, $failure, $this->next, $this->failure] = [$this->next, $this->failure, null, null];
        if ($failure || $this->quiet) {
            self::withdrawCookie();
        }
        if ($failure) {
            throw $failure;
        }
        if ($record === null) { // the application has turned strict mode off, so PHP has not called validateId()
            $record = $id !== $this->id && self::isFromBrowser($id)
                ? $this->records->ofBrowser($id) ?? $this->records->choose($id)
                : $this->switchTo($id, true);
        }
        if ($record === null) {
            throw new SessionException('its id has ended; leave session.use_strict_mode on, so that PHP replaces it');
        }
        $this->id = $id;
        $this->record = $this->lock->acquire($record);
        if (self::within('session_regenerate_id')) {
            return serialize([]); // it ignores this and keeps $_SESSION
        }
        $this->attributes = Entries::own($this->record->attributes ?? []);
        return Entries::serialize($this->attributes);
    }

    public function write(#[\SensitiveParameter] string $id, #[\SensitiveParameter] string $data): bool
    {
        try {
            $this->save();
        } catch (\Throwable $error) {
            $this->close(); // PHP does not call it after an exception
            throw $error;
        }
        return true;
    }

    /** Does nothing: reading a session has restarted its idle time. */
    public function updateTimestamp(#[\SensitiveParameter] string $id, #[\SensitiveParameter] string $data): bool
    {
        return true;
    }

    public function close(): bool
    {
        if (!$this->rotates) { // otherwise the lock moves to the new id
            $this->lock->release($this->record);
        }
        return true;
    }

    public function destroy(#[\SensitiveParameter] string $id): bool
    {
        $this->rotates = self::within('session_regenerate_id'); // which goes on with create_sid()
        if (!$this->rotates) {
            $this->remove();
            $this->records->announce('');
            $this->record = null;
        }
        return true;
    }

    /** Does nothing: the agents remove sessions that have expired. */
    public function gc(int $max_lifetime): int|false
    {
        return 0;
    }

    private function search(#[\SensitiveParameter] string $cookie): void
    {
        $this->next = $this->records->ofBrowser($cookie);
        $this->searched = true;
        if ($this->next !== null && $this->id !== '') { // the application returns from another session
            $this->records->announce($this->next->id);
        }
    }

    /** Returns the id for a browser whose cookie of PHP does not name its session. */
    private function start(): string
    {
        try {
            if (!$this->searched) {
                $this->search('');
                $this->quiet = $this->next?->group === Records::group();
            }
            return ($this->next ??= $this->records->begin())->id;
        } catch (SessionException $error) {
            $this->failure = $error; // thrown here, PHP would wrap it in an Error
            return bin2hex(random_bytes(16));
        }
    }

    /** Returns the session of an id that the application has given to session_id(). */
    private function switchTo(#[\SensitiveParameter] string $id, bool $create): ?Record
    {
        $record = $this->records->find($id) ?? ($create ? $this->records->choose($id) : null);
        if ($record !== null && $record->id !== $this->record?->id) {
            $this->records->ofBrowser(''); // finds out whether the proxy's cookie is this application's
            $this->records->announce($record->id);
        }
        return $record;
    }

    /** Returns the session under a new id. The old id keeps its data, unless the application has asked to end it. */
    private function regenerate(): Record
    {
        [$rotates, $this->rotates] = [$this->rotates, false];
        $old = $this->record?->id;
        if ($rotates && $old !== null && Records::isIssued($old)) {
            $key = ["Idempotency-Key: $this->request-rotate-" . ++$this->rotations];
            // If an earlier try of this request has ended the proxy's id, the same key returns the same new one.
            foreach ($this->records->hasEnded() ? [$this->records->proxied, $old] : [$old] as $id) {
                $response = $this->client->request('POST', "/$id/rotate", '', $key);
                if ($response !== null && $record = $this->records->get($response['ID'])) {
                    return $record;
                }
            }
        }
        $original = $old === null ? null : $this->records->get($old);
        $record = $this->records->create($original);
        if ($original === null) {
            $this->attributes = [];
        } elseif ($rotates) {
            $this->remove();
        }
        return $record;
    }

    /** Deletes the session. If the application has chosen its id, it may use that again, so the session is emptied. */
    private function remove(): void
    {
        if (Records::isIssued($this->record->id ?? '')) {
            $this->change('DELETE', '');
        } else {
            $this->change('PUT', '', '{"Attributes":{}}');
        }
    }

    /** Sends the entries of $_SESSION that differ from what was read. */
    private function save(): void
    {
        if (!isset($_SESSION)) {
            return; // the application has called unset($_SESSION)
        }
        // Another language's null is the same as PHP's, which has to be sent in another form.
        $nulls = array_intersect_key(array_filter($this->attributes, is_null(...)), array_filter($_SESSION, is_null(...)));
        $attributes = $nulls + Entries::toAttributes($_SESSION);
        $changes = array_map(fn() => null, array_diff_key($this->attributes, $attributes));
        foreach ($attributes as $name => $value) {
            if ($value !== ($this->attributes[$name] ?? null)) {
                $changes[$name] = $value;
            }
        }
        if (!$changes) {
            return;
        }
        try {
            // Without a response, the user has logged out in another request.
            $this->change('PATCH', '', Entries::json(['Attributes' => (object) $changes]));
        } catch (SessionException $error) {
            if ($error->reason !== 'idempotency_key_reused') { // an earlier try of this request has changed the session
                throw $error;
            }
        }
        $this->attributes = $attributes;
    }

    private function apply(string $name, string $operation, array $body): array
    {
        $this->save(); // what this request has changed comes first
        return $this->change('POST', '/attributes/' . rawurlencode($name) . "/$operation", Entries::json($body))
            ?? throw new SessionException('it has ended during the request; the user may have logged out in another one');
    }

    /** Sends a change of the session. Repetitions of the request send it with the same key, so that it happens once. */
    private function change(string $method, string $path, #[\SensitiveParameter] string $json = ''): ?array
    {
        $key = "Idempotency-Key: $this->request-" . ++$this->changes;
        return $this->record === null ? null : $this->client->request($method, "/{$this->record->id}$path", $json, [$key]);
    }

    /** Removes the cookie that PHP has added to the response before read(). */
    private static function withdrawCookie(): void
    {
        if (headers_sent()) {
            return;
        }
        $cookies = preg_grep('/^Set-Cookie:/i', headers_list());
        header_remove('Set-Cookie');
        foreach ($cookies as $line) {
            if (!str_starts_with($line, 'Set-Cookie: ' . session_name() . '=')) {
                header($line, false);
            }
        }
    }

    private static function isFromBrowser(#[\SensitiveParameter] string $id): bool
    {
        return in_array($id, array_column([$_COOKIE, $_GET, $_POST], session_name()), true);
    }

    /** Reports whether PHP calls the handler because of this function. */
    private static function within(string $function): bool
    {
        return in_array($function, array_column(debug_backtrace(DEBUG_BACKTRACE_IGNORE_ARGS), 'function'), true);
    }
}
