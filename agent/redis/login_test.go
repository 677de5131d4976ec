package redis

import (
	"fmt"
	"maps"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/internal/logtest"
)

const wrongPass = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"

func withPassword(o *Options) { o.Password = "open sesame" }

func TestLogin_withTheOperatorsPassword(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		s, addr := serve(t, &owner{}, carrier, withPassword)
		c := dial(t, addr)
		for range 2 { // the second time, the address has to take turns
			c.send(encode("AUTH", "default", "open sesame") + encode("SET", "a", "1") + encode("RESET") + encode("GET", "a"))
			c.want("+OK\r\n+OK\r\n+RESET\r\n-" + noAuth + "\r\n")
			c.send(encode("AUTH", "") + encode("HELLO", "3", "AUTH", "default", "open") + encode("GET", "a"))
			c.want(wrongPass + wrongPass + "-" + noAuth + "\r\n")
		}
		c.send(encode("HELLO", "3", "AUTH", "default", "x", "AUTH", "default", "open sesame", "SETNAME", "shop") + encode("CLIENT", "GETNAME"))
		c.want("%7\r\n")
		for line := ""; line != "*0\r\n" && !t.Failed(); {
			var err error
			if line, err = c.in.ReadString('\n'); err != nil {
				t.Error(err)
			}
		}
		c.send(encode("AUTH", "x") + encode("GET", "a"))
		c.want("$4\r\nshop\r\n" + wrongPass + "$1\r\n1\r\n")
		dial(t, addr).login() // a token

		s.SetPassword("new")
		c.send("PING\r\n")
		c.want("+PONG\r\n")
		c = dial(t, addr)
		c.send(encode("AUTH", "open sesame") + encode("AUTH", "new") + "PING\r\n")
		c.want(wrongPass + "+OK\r\n+PONG\r\n")
	})
}

func TestLogin_guessesWaitAndOthersDoNot(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier, withPassword)
		application := dial(t, addr)
		application.send(encode("AUTH", "open sesame"))
		application.want("+OK\r\n")
		began := time.Now()
		var guessers []*peer
		for i := range 20 {
			c := dial(t, addr)
			c.send(encode("AUTH", fmt.Sprint(i)) + encode("AUTH", fmt.Sprint(i, " again")))
			guessers = append(guessers, c)
		}
		application.send("PING\r\n")
		application.want("+PONG\r\n")
		dial(t, addr).login()
		checked := 0
		for _, c := range append(guessers, guessers...) {
			if line, err := c.in.ReadString('\n'); line == wrongPass {
				checked++
			} else if !strings.HasPrefix(line, "-ERR too many wrong passwords") {
				t.Fatalf("a guess gets %q, %v", line, err)
			}
		}
		if took := time.Since(began); took < time.Duration(checked-1)*50*time.Millisecond {
			t.Errorf("%d guesses took only %s", checked, took)
		}
	})
}

func TestLogin_hasADeadline(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier, withPassword)
		application, reset, silent := dial(t, addr), dial(t, addr), dial(t, addr)
		application.send(encode("AUTH", "open sesame"))
		application.want("+OK\r\n")
		reset.send(encode("AUTH", "open sesame") + encode("RESET"))
		for _, c := range []net.Conn{application, reset, silent} {
			if err := c.SetDeadline(time.Now().Add(loginTime + soon)); err != nil {
				t.Fatal(err)
			}
		}
		reset.closed()
		silent.closed()
		application.send("PING\r\n")
		application.want("+PONG\r\n")
	})
}

// RESET makes a connection like a new one, also if a reload has set or removed the password meanwhile.
func TestLogin_resetFollowsAReload(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		s, addr := serve(t, &owner{}, carrier)
		c := dial(t, addr)
		c.send("PING\r\n")
		c.want("+PONG\r\n")
		s.SetPassword("new")
		c.send("PING\r\nRESET\r\nPING\r\nAUTH new\r\nPING\r\n")
		c.want("+PONG\r\n+RESET\r\n-" + noAuth + "\r\n+OK\r\n+PONG\r\n")
		s.SetPassword("")
		c.send("RESET\r\nPING\r\n")
		c.want("+RESET\r\n+PONG\r\n")
	})
}

// A client whose token will expire, or whose password was replaced, must not find the new password either.
func TestLogin_guessesWaitAlsoAfterALogin(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier, withPassword)
		c := dial(t, addr)
		c.login()
		began := time.Now()
		for i := range 11 {
			c.send(encode("AUTH", fmt.Sprint(i)))
		}
		c.send("PING\r\n")
		c.want(strings.Repeat(wrongPass, 11) + "+PONG\r\n")
		if took := time.Since(began); took < 10*50*time.Millisecond {
			t.Errorf("11 guesses took only %s", took)
		}
		c.send("MULTI\r\nAUTH x\r\nPING\r\nEXEC\r\n")
		c.want("+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n-" + tooManyGuesses + "\r\n+PONG\r\n")
	})
}

func TestLogin_staleWorkersDelayNobody(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier, withPassword)
		var workers []*peer
		for range 120 { // in turns, they would take longer than a login may wait
			c := dial(t, addr)
			c.send(encode("AUTH", "stale"))
			workers = append(workers, c)
		}
		application := dial(t, addr)
		application.send(encode("AUTH", "open sesame"))
		application.want("+OK\r\n")
		for _, c := range workers {
			c.want(wrongPass)
		}
	})
}

func TestLogin_namesClientsThatFail(t *testing.T) {
	const at = "A Redis client at 127.0.0.1 "
	missing, wrong := at+string(rejected.NoPassword), at+string(rejected.WrongPassword)
	for name, test := range map[string]struct{ password, sent, warning string }{
		"a command":           {"sesame", "GET secret\r\n", missing},
		"a greeting":          {"sesame", "HELLO 3\r\n", missing},
		"a wrong password":    {"sesame", "AUTH secret\r\nGET a\r\n", wrong},
		"a needless password": {"", "AUTH secret\r\n", at + string(rejected.NeedlessPassword)},
		"a late login":        {"sesame", "HELLO 3\r\nCLIENT SETINFO lib-name x\r\nPING\r\nAUTH sesame\r\n", ""},
		"a TCP probe":         {"sesame", "", ""},
		"an HTTP probe":       {"sesame", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			carriers(t, func(t *testing.T, carrier func(*Options)) {
				var logged logtest.Buffer
				s, addr := serve(t, &owner{}, carrier, func(o *Options) {
					o.Password, o.Log = test.password, hclog.New(&hclog.LoggerOptions{Output: &logged, Level: hclog.Warn})
				})
				for range 3 {
					c := dial(t, addr)
					c.send(test.sent)
					must(t, c.Conn.(*net.TCPConn).CloseWrite())
					c.closed()
				}
				await(t, func() bool { return s.Connections() == 0 })
				got, want := map[string]uint64{}, map[string]uint64{}
				if test.warning != "" {
					want[test.warning] = 3
				}
				if s.AddWarnings(got); !maps.Equal(got, want) {
					t.Errorf("the warnings are %v", got)
				}
				if log := logged.String(); strings.Count(log, "from=127.0.0.1") != len(want) || strings.Contains(log, "secret") {
					t.Errorf("the log has %q", log)
				}
			})
		})
	}
}
