<?php

declare(strict_types=1);

namespace Rondel\Sessions\Tests;

use Browser;
use PHPUnit\Framework\TestCase;

/** Runs each scenario with PHP's files and with the handler, with and without the proxy. */
final class PlatformTest extends TestCase
{
    private const SHOW = 'session_start();';
    private const LOGIN = 'session_start(); $_SESSION["user"] = "ada";';
    private const ADMIN = 'session_name("ADMIN"); session_start();';
    private const LAX = 'ini_set("session.use_strict_mode", "0");';
    private const PLAIN = 'ini_set("session.serialize_handler", "php");';
    private const NEW_ID = 'session_start(); $id = session_create_id("my-"); session_commit();';
    private const REGENERATE = 'session_start(); session_regenerate_id(true);';

    /** A step is the code of one request, or what the browser does with its cookies. */
    private const SCENARIOS = [
        'start if there is no id' => ['if (!session_id()) session_start(); $_SESSION["n"] = 1;', 'return session_id();', self::SHOW],
        'a cookie that outlives the browser' => ['session_set_cookie_params(3600);' . self::LOGIN, 'restart', self::SHOW],
        'the longest lifetime' => ['ini_set("session.gc_maxlifetime", "2147483647");' . self::LOGIN, self::SHOW],
        'the cookie is visible' => [self::LOGIN, 'session_start(); return $_COOKIE[session_name()] === session_id();'],
        'reset' => [self::LOGIN, 'session_start(); $_SESSION["user"] = "bob"; session_reset(); $_SESSION["n"] = 1;', self::SHOW],
        'reset a new session' => [self::LOGIN . '$id = session_id(); session_reset(); return $id === session_id();', self::SHOW],
        'abort' => [self::LOGIN, 'session_start(); $_SESSION = []; session_abort();', 'session_start(["read_and_close" => true]);'],
        'create an id' => [self::LOGIN, 'session_start(); session_create_id(); unset($_SESSION["user"]);', self::SHOW],
        'switch to a created id' => [
            self::LOGIN, 'copy', self::NEW_ID . 'session_id($id); session_start(); $_SESSION["n"] = 1;',
            'session_start(); return substr(session_id(), 0, 3);', self::REGENERATE, self::SHOW, 'swap', self::SHOW,
        ],
        'switch without strict mode' => [self::SHOW, self::NEW_ID . self::LAX . 'session_id($id);' . self::LOGIN, self::SHOW],
        'an id of the application' => ['session_id(uniqid());' . self::LOGIN, self::SHOW, 'session_start(); session_destroy();', self::SHOW],
        'use an id again' => ['session_start(); $id = session_id(); session_destroy(); session_id($id);' . self::LOGIN, self::SHOW],
        'visit another session' => [
            self::LOGIN, 'session_start(); $id = session_id(); session_commit(); session_id(uniqid()); session_start();
                session_destroy(); session_id($id); session_start();', self::SHOW,
        ],
        'never strict' => [self::LAX . self::LOGIN, self::LAX . 'session_start(); session_destroy();', self::LAX . self::LOGIN, self::LAX . self::SHOW],
        'regenerate' => [
            self::LOGIN, 'copy', 'session_start(); $_SESSION["a"] = 1; session_regenerate_id(); $_SESSION["b"] = 1;',
            self::SHOW, 'swap', self::SHOW, 'session_start(); $_SESSION["c"] = 1;', 'swap', self::SHOW,
        ],
        'regenerate and delete' => [self::LOGIN, 'copy', self::REGENERATE, self::SHOW, 'swap', self::SHOW, self::LOGIN, self::SHOW],
        'regenerate and empty' => [self::LOGIN, self::REGENERATE . '$_SESSION = [];', self::SHOW],
        'regenerate twice' => [self::LOGIN . 'session_regenerate_id(true); session_regenerate_id(true);', self::SHOW],
        'destroy after output' => [self::LOGIN, 'session_start(); echo " "; flush(); session_destroy();', self::SHOW, self::LOGIN, self::SHOW],
        'two names' => [
            self::LOGIN, self::ADMIN, self::ADMIN . 'session_regenerate_id(true); $_SESSION["user"] = "root";', self::SHOW,
            self::ADMIN, self::ADMIN . 'session_destroy();', self::SHOW, self::ADMIN,
        ],
        'two names, the other first' => [
            self::ADMIN . '$_SESSION["root"] = 1;', self::LOGIN, self::ADMIN . 'session_destroy();', self::SHOW, self::ADMIN, self::SHOW,
        ],
        'keys are bytes' => [
            'session_start(); foreach (["gr\xfc", "", "\0a", str_repeat("k", 2000), "php-lock", "php-entries"] as $k) $_SESSION[$k] = 1;',
            self::SHOW, 'session_start(); unset($_SESSION["gr\xfc"]);', self::SHOW,
        ],
        'one object under two keys' => [
            self::LOGIN . '$_SESSION["a"] = new stdClass(); $_SESSION["b"] = [$_SESSION["a"]];',
            'session_start(); $_SESSION["a"]->n = 1;', 'session_start(); unset($_SESSION["a"]);', self::SHOW,
        ],
        'references' => [
            'session_start(); $_SESSION = ["a" => 1, "c" => [1]]; $_SESSION["b"] = &$_SESSION["a"]; $_SESSION["c"][1] = &$_SESSION["c"][0];',
            'session_start(); $_SESSION["a"]++; $_SESSION["c"][0]++;', self::SHOW,
        ],
        'another serializer' => [self::PLAIN . self::LOGIN, self::PLAIN . self::SHOW],
        'deep arrays' => ['session_start(); for ($a = 1, $i = 0; $i < 511; $i++) $_SESSION["a"] = $a = [$a];', self::SHOW],
    ];

    private static string $dir;
    private static string $direct;
    private static array $agent;
    private static array $processes;
    private static ?array $pipes = null;

    public static function setUpBeforeClass(): void
    {
        require_once __DIR__ . '/Browser.php';
        mkdir($dir = self::$dir = sys_get_temp_dir() . '/rondel-php-' . bin2hex(random_bytes(8)));
        self::$direct = stream_socket_get_name(stream_socket_server('tcp://127.0.0.1:0'), false);
        [$host, $port] = explode(':', self::$direct);
        file_put_contents("$dir/shop.hcl", "service \"shop\" {\n  address = \"$host\"\n  port = $port\n}\n");
        $command = [getenv('TEST_CLUSTER'), '-agents=1', "-config=$dir/shop.hcl"];
        self::$processes[] = proc_open($command, [['pipe', 'r'], ['pipe', 'w']], self::$pipes);
        [self::$agent] = json_decode(fgets(self::$pipes[1]), true);
        $command = ['php', '-d', "session.save_path=$dir", '-S', self::$direct, __DIR__ . '/steps.php'];
        $environment = ['RONDEL_HTTP_ADDR' => self::$agent['http']] + getenv();
        self::$processes[] = proc_open($command, [2 => ['file', "$dir/log", 'a']], $_, null, $environment);
        (new Browser(self::$agent['proxy'], 'files.example'))->wait();
    }

    public static function tearDownAfterClass(): void
    {
        array_map(proc_terminate(...), self::$processes);
        array_map(proc_close(...), self::$processes);
        array_map(unlink(...), glob(self::$dir . '/*'));
        rmdir(self::$dir);
    }

    public static function scenarios(): array
    {
        return self::SCENARIOS;
    }

    /** Returns the result of each step, with the session after it. */
    private function visit(string $address, string $store, array $steps, ?array &$cookies = null): array
    {
        $browser = new Browser($address, "$store.example");
        $browser->cookies = $cookies ?? [];
        $results = $copy = [];
        foreach ($steps as $step) {
            file_put_contents(self::$dir . '/' . md5($step) . '.php', "<?php $step");
            match ($step) {
                'copy' => $copy = $browser->cookies,
                'swap' => [$copy, $browser->cookies] = [$browser->cookies, $copy],
                'restart' => $browser->cookies = array_diff_key($browser->cookies, ['RONDEL' => true]),
                default => $results[] = $browser->get('/?step=' . md5($step)),
            };
        }
        $this->assertSame([], preg_grep('/PHP (Fatal|Warning)/', file(self::$dir . '/log')));
        $cookies = $browser->cookies;
        return $results;
    }

    /** @dataProvider scenarios */
    public function testSameAsFiles(string ...$steps): void
    {
        $want = $this->visit(self::$direct, 'files', $steps);
        foreach (['direct' => self::$direct, 'proxied' => self::$agent['proxy']] as $way => $address) {
            foreach (['rondel', 'locked'] as $store) {
                $this->assertSame($want, $this->visit($address, $store, $steps), "$way, $store");
            }
        }
    }

    public function testSessionsOfThePreviousRelease(): void
    {
        foreach ([self::SHOW, self::ADMIN, 'session_id("chosen-" . ($_SERVER["HTTP_X_FORWARDED_PROTO"] ?? "")); session_start();'] as $start) {
            foreach ([self::$direct, self::$agent['proxy']] as $address) {
                $cookies = [];
                $fill = $start . '$_SESSION = ["cart" => ["tea"], "none" => null, "object" => new ArrayObject(["\xff"])];';
                $want = $this->visit($address, 'released', [$fill], $cookies);
                $this->assertSame($want, $this->visit($address, 'rondel', [$start], $cookies));
            }
        }
    }

    public function testPoolThatWouldIgnoreTheHandler(): void
    {
        $fpm = current(glob('/usr/sbin/php-fpm*')) ?: $this->fail('php-fpm is missing');
        $address = stream_socket_get_name(stream_socket_server('tcp://127.0.0.1:0'), false);
        $dir = self::$dir;
        $pool = "[global]\nerror_log = $dir/fpm.log\n[pool]\nlisten = $address\npm = static\npm.max_children = 1\n";
        file_put_contents("$dir/fpm.conf", $pool . "php_admin_value[session.save_handler] = files\n");
        $process = proc_open([$fpm, '-FR', '-y', "$dir/fpm.conf", '-d', 'display_errors=1'], [], $_);
        $request = "SCRIPT_FILENAME=" . __DIR__ . "/shop.php REQUEST_METHOD=GET REQUEST_URI=/ cgi-fcgi -bind -connect $address 2>&1";
        for ($end = microtime(true) + 30; !str_contains($page = (string) shell_exec($request), 'Content-type'); usleep(50_000)) {
            microtime(true) < $end or $this->fail($page);
        }
        proc_terminate($process);
        proc_close($process);
        $this->assertStringContainsString('change php_admin_value[session.save_handler] to php_value', $page);
    }
}
