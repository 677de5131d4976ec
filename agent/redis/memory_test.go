package redis

import (
	"slices"
	"strings"
	"testing"
)

var mebibyte = strings.Repeat("x", 1<<20-100)

// hoard is a way to make the agent hold at least 3 MiB.
type hoard struct {
	name, input string
	replies     int // lines to read; after that, the client reads nothing
}

func hoards() []hoard {
	watch := ""
	for _, letter := range "abcd" {
		watch += withKeys("WATCH", strings.Repeat(string(letter), 4000), 250)
	}
	gets := strings.Repeat("GET big\n", 7)
	return []hoard{
		{name: "an unread MGET", input: encode(append([]string{"MGET"}, slices.Repeat([]string{"big"}, 16)...)...), replies: 1},
		{name: "an unread EXEC", input: "MULTI\n" + gets + "DBSIZE\n" + gets + "EXEC\n", replies: 17},
		{name: "an open transaction", input: "MULTI\n" + withKeys("DEL", "", 12_000), replies: 2},
		{name: "half of many arguments", input: "*131000\r\n" + strings.Repeat("$0\r\n\r\n", 130_000)},
		{name: "watched keys", input: watch, replies: 4},
		{name: "subscriptions", input: withKeys("SUBSCRIBE", "", 8000), replies: 6 * 8000},
	}
}

// Whatever a client makes the agent hold counts. When all hold too much, that client pays, and not the one that
// needs memory next.
func TestMemory_evictsTheHoarder(t *testing.T) {
	ports(t, func(t *testing.T, p port) {
		innocent := p.dial()
		innocent.send(encode("SET", "big", mebibyte))
		innocent.want("+OK\r\n")
		for _, h := range hoards() {
			t.Log(h.name)
			hoarder := p.dial()
			hoarder.send(h.input)
			hoarder.skip(h.replies)
			await(t, func() bool { return p.large.Load() >= 3<<20 })
			p.backdate()
			others := maxLarge() - 3<<20
			p.large.Add(others)
			innocent.send(encode("SET", "other", mebibyte[:200_000]))
			innocent.want("+OK\r\n")
			if !strings.Contains(h.name, "unread") {
				if last := hoarder.closed(); !strings.HasPrefix(last, "-ERR") {
					t.Errorf("%s ends with %.100q", h.name, last)
				}
				_ = hoarder.Close() // TLS may find the connection closed
			}
			await(t, func() bool { return p.Connections() == 1 && p.large.Load() == others })
			p.large.Add(-others)
		}
	})
}

// backdate makes all that the connections hold old.
func (s *Server) backdate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.since.Add(-int64(maxAge))
	}
}

func TestMemory_isFreedWithTheConnection(t *testing.T) {
	t.Parallel()
	s, addr := serve(t, &owner{}, withHub)
	c := dial(t, addr)
	c.send(encode("SET", "big", mebibyte))
	c.want("+OK\r\n")
	for _, h := range append(hoards(), hoard{input: strings.Repeat(encode("EVAL", `return ("x"):rep(7e6)`, "1", "k"), 2)}) {
		hoarder := dial(t, addr)
		hoarder.send(h.input)
		await(t, func() bool { return s.large.Load() >= 3<<20 })
		must(t, hoarder.Close())
		await(t, func() bool { return s.large.Load() == 0 && s.running.Load() == 0 && s.Connections() == 1 })
	}
}

// A transaction that runs cannot be evicted, so it does not begin if that would leave others too little.
func TestMemory_boundsRunningTransactions(t *testing.T) {
	t.Parallel()
	o := &owner{}
	s, addr := serve(t, o)
	s.running.Store(maxLarge() / 2)
	c := dial(t, addr)
	c.send("MULTI\n" + withKeys("DEL", "", 2000) + "EXEC\nMULTI\nINCR a\nEXEC\n")
	c.want("+OK\r\n+QUEUED\r\n-EXECABORT too many large transactions run at this agent; try again\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
	if keys := o.keys(); keys != "a" {
		t.Errorf("the owner got %.100s", keys)
	}
}

// A subscriber or monitor that does not read is closed while it still does not.
func TestSubscriber_thatNeverReadsIsClosed(t *testing.T) {
	ports(t, func(t *testing.T, p port) {
		subscriber, monitor, c := p.dial(), p.dial(), p.dial()
		subscriber.send("SUBSCRIBE news\n")
		subscriber.skip(6)
		monitor.send("MONITOR\n")
		monitor.want("+OK\r\n")
		message := encode("PUBLISH", "news", mebibyte)
		for sent := 0; p.Connections() > 1; sent++ {
			if sent > 200 {
				t.Fatalf("%d connections are open", p.Connections())
			}
			c.send(message)
			c.skip(1)
		}
		c.send(message)
		c.want(":0\r\n")
		subscriber.closed()
		monitor.closed()
	})
}

// Many subscribers share the memory of a message, and each gets it whole.
func TestSubscriber_sharesLargeMessages(t *testing.T) {
	t.Parallel()
	s, addr := serve(t, &owner{}, withHub)
	var all []*peer
	for range 20 {
		c := dial(t, addr)
		c.send("PSUBSCRIBE n*\n")
		c.skip(6)
		all = append(all, c)
	}
	s.large.Add(maxLarge() - 12<<20)
	c := dial(t, addr)
	c.send(encode("PUBLISH", "news", mebibyte))
	c.want(":20\r\n")
	for _, c := range all {
		c.want("*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$1048476\r\n" + mebibyte + "\r\n")
	}
}
