package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
)

// carriers are the ways in which connections are served.
func carriers(t *testing.T, f func(t *testing.T, loops func(*Options))) {
	t.Helper()
	t.Parallel()
	t.Run("loop", func(t *testing.T) { t.Parallel(); f(t, func(*Options) {}) })
	t.Run("goroutine", func(t *testing.T) { t.Parallel(); f(t, func(o *Options) { o.Loops = nil }) })
}

// Commands arrive in pieces and many at once, and are answered in order.
func TestConn_bytes(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier)
		c := dial(t, addr)
		c.send("PING\r\n*1\r\n$4\r\nPI")
		c.want("+PONG\r\n")
		c.send("NG\r\n")
		c.want("+PONG\r\n")
		c.send(encode("SET", "a", "1", "EX", "100") + encode("GET", "a") + encode("get", "b") + encode("DEL", "a", "b", "a") + encode("MGET", "a", "b"))
		c.want("+OK\r\n$1\r\n1\r\n$-1\r\n:1\r\n*2\r\n$-1\r\n$-1\r\n")
		c.send(encode("HELLO", "3") + encode("GET", "b"))
		if line, _ := c.in.ReadString('\n'); line != "%7\r\n" {
			t.Fatalf("HELLO 3: %q", line)
		}
		for line := ""; line != "_\r\n"; {
			line, _ = c.in.ReadString('\n')
		}
		const many = 10_000
		c.send(encode("SET", "a", strings.Repeat("x", 100)))
		go c.Write([]byte(strings.Repeat(encode("GET", "a"), many)))
		c.want("+OK\r\n" + strings.Repeat("$100\r\n"+strings.Repeat("x", 100)+"\r\n", many))
		c.send("*1000000000\r\n")
		c.want("-ERR Protocol error: invalid multibulk length\r\n")
		c.ends()
	})
}

// Commands that read together are answered in order, also if some have to wait for their keys, or the
// replies are more than is sent at once.
func TestConn_readsTogether(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier)
		c := dial(t, addr)
		var gets, want strings.Builder
		for i, key := range []string{"a", "b", "later", "c", "d", "none", "later2", "e"} {
			value := strings.Repeat(key, 5000+i)
			if key != "none" {
				c.send(encode("SET", key, value))
				c.want("+OK\r\n")
				fmt.Fprintf(&want, "$%d\r\n%s\r\n", len(value), value)
			} else {
				want.WriteString("$-1\r\n")
			}
			gets.WriteString(encode("GET", key))
		}
		all := strings.Repeat(gets.String()+"PING\r\n", 20)
		go func() {
			c.Write([]byte(all[:len(all)-10])) // ends in a command
			c.Write([]byte(all[len(all)-10:]))
		}()
		c.want(strings.Repeat(want.String()+"+PONG\r\n", 20))
	})
}

// Commands on different keys run at the same time, those on one key one after the other.
func TestConn_order(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		o := &owner{hold: true}
		_, addr := serve(t, o, carrier)
		c := dial(t, addr)
		c.send(encode("SET", "a", "1") + encode("GET", "b") + encode("GET", "b") + encode("GET", "a") + encode("GET", "c"))
		await(t, func() bool { return o.keys() == "a b b" })
		o.release(t)
		c.want("+OK\r\n")
		await(t, func() bool { return o.keys() == "a b b a c" })
		for range 4 {
			o.release(t)
		}
		c.want("$-1\r\n$-1\r\n$1\r\n1\r\n$-1\r\n")
	})
}

// An owner that cannot be reached is waited for. A write is repeated with its id.
func TestConn_waitsForOwner(t *testing.T) {
	t.Parallel()
	var ops []session.OpID
	o := &owner{answer: func(req *session.Request) *session.Response {
		if ops = append(ops, req.Op); len(ops)%2 == 1 {
			return session.Fail(session.UnknownOutcome, "", "")
		}
		return nil
	}}
	_, addr := serve(t, o)
	c := dial(t, addr)
	c.send(encode("SET", "a", "1"))
	c.want("+OK\r\n")
	c.send(encode("GET", "a"))
	c.want("$1\r\n1\r\n")
	if len(ops) != 4 || ops[0] == (session.OpID{}) || ops[0] != ops[1] {
		t.Errorf("operations %v", ops)
	}
}

func TestConn_largeCommand(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier)
		c := dial(t, addr)
		value := strings.Repeat("x", 1<<20-len("value"))
		c.send(encode("SET", "a", value) + encode("GET", "a"))
		c.want("+OK\r\n$1048571\r\n" + value + "\r\n")
		c.send(encode("SET", "a", value+value))
		c.want("-ERR the command is larger than 1114112 bytes: a session may have 1048576 (session.max_size)\r\n")
		c.send(encode(strings.Fields("SREM a" + strings.Repeat(" x", 1<<17))...))
		c.want("-ERR a command can have 131072 arguments; send it in smaller parts\r\n")
		c.send("PING\r\n")
		c.want("+PONG\r\n")
	})
}

// A client gets all replies before QUIT, also if it has sent more behind it.
func TestConn_quit(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		s, addr := serve(t, &owner{}, carrier)
		c := dial(t, addr)
		value := strings.Repeat("x", 1<<19)
		c.send(encode("SET", "a", value) + encode("GET", "a") + encode("QUIT"))
		for range 8 {
			c.send(encode("ECHO", value)) // nobody reads it
		}
		c.want("+OK\r\n$524288\r\n" + value + "\r\n+OK\r\n")
		c.ends()
		c.Close()
		await(t, func() bool { return s.Connections() == 0 })
	})
}

// The error for too many large commands comes after the replies to the commands before.
func TestConn_tooManyLargeCommands(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		o := &owner{hold: true}
		s, addr := serve(t, o, carrier)
		s.large.Store(maxLarge())
		c := dial(t, addr)
		c.send(encode("GET", "a"))
		await(t, func() bool { return o.keys() == "a" })
		large, refusal := encode("SET", "b", strings.Repeat("x", 1<<20)), "-ERR too many large commands are arriving at the same time; try again\r\n"
		c.send(large)
		other := dial(t, addr)
		other.send(large)
		other.want(refusal)
		other.ends()
		o.release(t)
		c.want("$-1\r\n" + refusal)
		c.ends()
	})
}
