package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
)

// lines returns commands that are separated by semicolons as a client sends them.
func lines(commands string) string { return strings.ReplaceAll(commands, "; ", "\r\n") + "\r\n" }

func TestJoined_requests(t *testing.T) {
	const wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value"
	for name, x := range map[string]struct {
		commands, replies, requests string
	}{
		"keys in turn":   {"INCR a; RPUSH b x; INCR a; SADD b x; RPUSH b y", ":1; :1; :2; " + wrongType + "; :2", "a b"},
		"a read between": {"INCR a; INCR a; GET a; INCR a; INCR a", ":1; :2; $1; 2; :3; :4", "a a a"},
		"a deletion":     {"INCR a; INCR a; DEL a; INCR a; INCR a; GET a", ":1; :2; :1; :1; :2; $1; 2", "a a a a"},
		"two databases":  {"INCR a; INCR a; SELECT 1; INCR a; INCR a", ":1; :2; +OK; :1; :2", "a a"},
		"several keys":   {"INCR a; MSET b 1 a 5; INCR a", ":1; +OK; :6", "a b a a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &owner{}
			_, addr := serve(t, o)
			c := dial(t, addr)
			c.send(lines(x.commands))
			if c.want(lines(x.replies)); o.keys() != x.requests {
				t.Errorf("requests for %q, want %q", o.keys(), x.requests)
			}
		})
	}
}

// Writes that have had to wait for earlier ones meet again, although their keys become free one by one.
func TestJoined_afterWaiting(t *testing.T) {
	t.Parallel()
	o := &owner{hold: true}
	s, addr := serve(t, o)
	c := dial(t, addr)
	c.send(lines("INCR a; INCR b; GET a; INCR b; INCR a; INCR b; INCR a"))
	o.release(t)
	c.want(":1\r\n")
	for range 4 {
		o.release(t)
	}
	if c.want(lines(":1; $1; 1; :2; :2; :3; :3")); o.keys() != "a b a b a" {
		t.Errorf("requests for %q", o.keys())
	}
	await(t, func() bool { return s.commands.Load() == 7 && s.large.Load() == 0 })
}

func TestJoined_longPipeline(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		o := &owner{}
		s, addr := serve(t, o, carrier)
		c := dial(t, addr)
		const keys, each = 20, 1000
		var commands, replies strings.Builder
		for i := range keys * each {
			fmt.Fprintf(&commands, "INCR k%d\r\n", i%keys)
			fmt.Fprintf(&replies, ":%d\r\n", i/keys+1)
		}
		sent := make(chan error, 1)
		go func() {
			_, err := c.Write([]byte(commands.String()))
			sent <- err
		}()
		c.want(replies.String())
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		if n := len(strings.Fields(o.keys())); n > keys*each/3 {
			t.Errorf("%d requests", n)
		}
		await(t, func() bool { return s.large.Load() == 0 })
	})
}

// A request that is rejected as a whole has done nothing, so each command gets its own chance.
func TestJoined_rejected(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{answer: func(req *session.Request) *session.Response {
		if strings.Contains(fmt.Sprintf("%s", req.Commands), "bad") {
			return session.Fail(session.Invalid, "internal", "no")
		}
		return nil
	}})
	c := dial(t, addr)
	c.send(lines("RPUSH a x; RPUSH a x; RPUSH a bad; RPUSH a bad; RPUSH a x; RPUSH a x; LLEN a"))
	c.want(lines(":1; :2; -ERR no; -ERR no; :3; :4; :4"))
}

// An evicted client learns of each command whether it has run, and none runs twice.
func TestJoined_evicted(t *testing.T) {
	t.Parallel()
	o := &owner{hold: true}
	s, addr := serve(t, o)
	c := dial(t, addr)
	value := strings.Repeat("x", 3000)
	c.send(lines("APPEND a " + value + "; GETEX a; APPEND a " + value + "; GETEX a; APPEND a x"))
	await(t, func() bool { return o.keys() == "a" })
	s.mu.Lock()
	for c := range s.conns {
		c.evict(errHoarding)
	}
	s.mu.Unlock()
	for range 3 {
		o.release(t)
	}
	c.want(lines(":3000; $3000; " + value + "; :6000; -ERR " + dropped().Error + "; :6001; -ERR " + errHoarding.Error()))
	c.ends()
}

// A value that a client has read is merged, also in a pipeline.
func TestJoined_merging(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{}, func(o *Options) { o.Merge = true })
	first, second := dial(t, addr), dial(t, addr)
	bulk := func(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }
	first.send(encode("SET", "a", `{"n":0}`))
	first.want("+OK\r\n")
	for _, c := range []*peer{first, second} {
		c.send(encode("GET", "a"))
		c.want(bulk(`{"n":0}`))
	}
	first.send(encode("SET", "a", `{"n":0,"x":1}`) + encode("EXPIRE", "a", "100"))
	first.want("+OK\r\n:1\r\n")
	second.send(encode("SET", "a", `{"n":0,"y":1}`) + encode("EXPIRE", "a", "100") + encode("STRLEN", "a"))
	second.want(fmt.Sprintf("+OK\r\n:1\r\n:%d\r\n", len(`{"n":0,"x":1,"y":1}`)))
}

func TestJoined_clientsCannotSendInternalCommands(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{})
	c := dial(t, addr)
	for _, name := range []string{"pipeline|run", "script|call"} {
		c.send(encode(name, "k", "x"))
		c.want("-ERR unknown command '" + name + "', with args beginning with: 'k' 'x' \r\n")
	}
}
