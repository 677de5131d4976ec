package agent_test

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/config"
)

// Redis clients on other machines need TLS and a token as their password. Messages reach them, too.
func TestRedis_fromOtherMachines(t *testing.T) {
	t.Parallel()
	cert, key := writeCertificate(t, t.TempDir(), "agent")
	s := &site{}
	s.addAgent(t, 1, func(cfg *config.Runtime) {
		cfg.API.CertFile, cfg.API.KeyFile = cert, key
		cfg.Redis.Address = netip.MustParseAddrPort("0.0.0.0:0")
	})
	a := s.agents[0]
	s.await(t, "a table", func() bool { _, err := a.Sessions.Mint(); return err == nil })
	_, port, _ := strings.Cut(strings.ReplaceAll(a.Status.Self().Stats["redis"]["address"], "[::]", ""), ":")
	dial := func(options ...redis.DialOption) (redis.Conn, error) {
		c, err := redis.Dial("tcp", "127.0.0.1:"+port, append(options, redis.DialConnectTimeout(time.Minute), redis.DialReadTimeout(time.Minute))...)
		if err == nil {
			t.Cleanup(func() { c.Close() })
			_, err = c.Do("SET", "a", "1")
		}
		return c, err
	}
	secure := []redis.DialOption{redis.DialUseTLS(true), redis.DialTLSConfig(&tls.Config{InsecureSkipVerify: true})}
	password := func(r token.Role) redis.DialOption {
		return redis.DialPassword(token.New(r, time.Now().Add(time.Hour)).Sign(secret.Known()))
	}
	if _, err := dial(password(token.Service)); err == nil {
		t.Error("without TLS a client is served")
	}
	if _, err := dial(secure...); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
		t.Errorf("without a password: %v", err)
	}
	if _, err := dial(append(secure, password(token.Read))...); err == nil || !strings.HasPrefix(err.Error(), "WRONGPASS") {
		t.Errorf("with a token to read: %v", err)
	}
	c, err := dial(append(secure, password(token.Service))...)
	if err != nil {
		t.Fatal(err)
	}
	reader, err := dial(append(secure, password(token.Service))...)
	if err != nil {
		t.Fatal(err)
	}
	sub := redis.PubSubConn{Conn: reader}
	if err := sub.Subscribe("news"); err != nil {
		t.Fatal(err)
	}
	if got := sub.Receive(); got != (redis.Subscription{Kind: "subscribe", Channel: "news", Count: 1}) {
		t.Fatalf("%+v", got)
	}
	for range 3 {
		if _, err := c.Do("PUBLISH", "news", "hello"); err != nil {
			t.Fatal(err)
		}
		if m, ok := sub.Receive().(redis.Message); !ok || string(m.Data) != "hello" {
			t.Fatalf("received %+v", m)
		}
	}
}

// With redis.plaintext, they need only the operator's password, which a reload changes. The port never opens to all.
func TestRedis_inPlainTextWithAPassword(t *testing.T) {
	t.Parallel()
	cert, key := writeCertificate(t, t.TempDir(), "agent")
	s := &site{}
	var cfg config.Runtime
	s.addAgent(t, 1, func(c *config.Runtime) {
		c.API.CertFile, c.API.KeyFile = cert, key
		c.Redis.Address, c.Redis.Plaintext, c.Redis.Password = netip.MustParseAddrPort("0.0.0.0:0"), true, "first"
		cfg = *c
	})
	a := s.agents[0]
	s.await(t, "a table", func() bool { _, err := a.Sessions.Mint(); return err == nil })
	port := netip.MustParseAddrPort(a.Status.Self().Stats["redis"]["address"]).Port()
	want := func(password, reply string) {
		t.Helper()
		var got any
		c, err := redis.Dial("tcp", fmt.Sprint("127.0.0.1:", port), redis.DialPassword(password), redis.DialReadTimeout(time.Minute))
		if err == nil {
			got, err = c.Do("SET", "a", "1")
			_ = c.Close()
		}
		if !strings.Contains(fmt.Sprint(got, err), reply) {
			t.Errorf("with the password %q: %v, %v; want %s", password, got, err, reply)
		}
	}
	want("first", "OK")
	for _, next := range []string{"second", ""} {
		old := cfg.Redis.Password
		cfg.Redis.Password = next
		if err := a.Reload(cfg); err != nil {
			t.Fatal(err)
		}
		want("", "NOAUTH")
		want(old, "WRONGPASS")
		want(cmp.Or(next, token.New(token.Service, time.Now().Add(time.Hour)).Sign(secret.Known())), "OK")
	}
}

// A reload that ends insecure closes the port to new clients without a token, as a restart would.
func TestRedis_needsALoginWhenInsecureEnds(t *testing.T) {
	t.Parallel()
	cert, key := writeCertificate(t, t.TempDir(), "agent")
	s := &site{}
	var cfg config.Runtime
	s.addAgent(t, 1, func(c *config.Runtime) {
		c.API.CertFile, c.API.KeyFile = cert, key
		c.Redis.Address, c.Join.Insecure = netip.MustParseAddrPort("0.0.0.0:0"), true
		cfg = *c
	})
	a := s.agents[0]
	port := netip.MustParseAddrPort(a.Status.Self().Stats["redis"]["address"]).Port()
	ping := func() error {
		c, err := redis.Dial("tcp", fmt.Sprint("127.0.0.1:", port), redis.DialUseTLS(true), redis.DialTLSSkipVerify(true), redis.DialReadTimeout(time.Minute))
		if err == nil {
			_, err = c.Do("PING")
			_ = c.Close()
		}
		return err
	}
	if err := ping(); err != nil {
		t.Fatal(err)
	}
	cfg.Join.Insecure = false
	if err := a.Reload(cfg); err != nil {
		t.Fatal(err)
	}
	if err := ping(); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
		t.Errorf("without a token: %v", err)
	}
}
