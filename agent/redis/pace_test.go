package redis

import (
	"context"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/store/session"
)

// Costly commands wait for a turn outside the event loop.
func TestPace_costlyCommandsTakeTurns(t *testing.T) {
	t.Parallel()
	s, addr := serve(t, &owner{})
	for range runtime.GOMAXPROCS(0)/2 - 1 { // one turn is left
		defer s.turns.Take(t.Context(), 0)()
	}
	c := dial(t, addr)
	c.send(withKeys("SADD", "", 10_001) + "SADD one a\n")
	c.want(":10000\r\n:1\r\n")
	for command, reply := range map[string]string{
		withKeys("EXISTS", "none", 10_000):    ":0\r\n",
		"MULTI\n" + withKeys("DEL", "", 2000): "+OK\r\n+QUEUED\r\n",
		"SSCAN 0 0 MATCH none COUNT 20000\n":  "*2\r\n$1\r\n0\r\n*0\r\n",
		"SRANDMEMBER one -50000\n":            "*50000\r\n",
	} {
		end := s.turns.Take(context.Background(), 0)
		c := dial(t, addr)
		go func() { _, _ = c.Write([]byte(command)) }() // an error shows as a missing reply
		await(t, func() bool { return s.turns.Waiting() > 0 })
		end()
		c.want(reply)
		must(t, c.Close())
	}
}

// A read is answered also if parsing it, or the command behind it, leaves no time for the reply.
func TestPace_readsThatFillATurnAreAnswered(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		_, addr := serve(t, &owner{}, carrier)
		for _, x := range []struct{ commands, replies string }{
			{withKeys("HMGET", "", 2500), "*2499\r\n" + strings.Repeat("$-1\r\n", 2499)},
			{withKeys("HMGET", "later", 2100), "*2099\r\n" + strings.Repeat("$-1\r\n", 2099)},
			{"GET a\n" + encode(append([]string{"SADD"}, make([]string, 5000)...)...), "$-1\r\n:1\r\n"},
		} {
			c := dial(t, addr)
			c.send("PING\n" + x.commands + "PING\n")
			c.want("+PONG\r\n" + x.replies + "+PONG\r\n")
		}
	})
}

// A command about many keys has few of them under way, and the commands around it wait.
func TestSeveral_runsInWindows(t *testing.T) {
	carriers(t, func(t *testing.T, carrier func(*Options)) {
		o := &owner{hold: true}
		_, addr := serve(t, o, carrier)
		c := dial(t, addr)
		const n = 3*maxWrites + 1
		set, values := []string{"MSET"}, ""
		for i := range n {
			set, values = append(set, strconv.Itoa(i%(n-1)), "v"+strconv.Itoa(i)), values+"$4\r\nv"+strconv.Itoa(n-1)+"\r\n"
		}
		c.send(encode(set...) + encode(append([]string{"MGET", "none"}, slices.Repeat([]string{"0"}, n)...)...) + withKeys("UNLINK", "", n))
		for range 3*n + 1 {
			o.release(t)
			o.mu.Lock()
			held := len(o.held)
			o.mu.Unlock()
			if held > maxWrites {
				t.Fatalf("%d keys are under way", held)
			}
		}
		c.want("+OK\r\n*" + strconv.Itoa(n+1) + "\r\n$-1\r\n" + values + ":" + strconv.Itoa(n-1) + "\r\n")
	})
}

func TestSeveral_outlivesItsClient(t *testing.T) {
	t.Parallel()
	o := &owner{hold: true}
	s, addr := serve(t, o)
	c := dial(t, addr)
	c.send(withKeys("DEL", "", 2*maxWrites))
	o.release(t)
	must(t, c.Close())
	for range 2*maxWrites - 1 {
		o.release(t)
	}
	await(t, func() bool { return s.Connections() == 0 })
}

// However many clients read, an owner has few reads at a time whose replies may be large.
func TestOwners_boundUnsureReads(t *testing.T) {
	t.Parallel()
	o := &owner{hold: true}
	s, addr := serve(t, o)
	var all []*peer
	for range 3 * maxUnsureReads {
		c := dial(t, addr)
		c.send("GET a\n")
		all = append(all, c)
	}
	queue := s.budgetFor(session.KeyID(0, []byte("a")))
	await(t, func() bool { return queue.Waiting() == 2*maxUnsureReads })
	for range all {
		o.release(t)
	}
	for _, c := range all {
		c.want("$-1\r\n")
	}
}

// An owner gets a bounded number of scripts at a time, and fewer for one slot, or while it takes long to give them up.
func TestOwners_boundScripts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Log: hclog.NewNullLogger(), Sessions: &owner{}})
		for _, want := range []int{maxSlotScripts, maxScripts, maxSlowScripts} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			var ends []func(bool)
			admit := func() func(bool) {
				if want == maxSlotScripts {
					return s.admitScript(ctx, session.KeyID(0, []byte("a")))
				}
				return s.admitScript(ctx, session.KeyID(0, []byte(strconv.Itoa(len(ends)))))
			}
			for end := admit(); end != nil && len(ends) <= want; end = admit() {
				ends = append(ends, end)
			}
			if cancel(); len(ends) != want {
				t.Fatalf("%d scripts are admitted, want %d", len(ends), want)
			}
			for _, end := range ends {
				end(want != maxSlotScripts)
			}
		}
	})
}

// listed is an owner that lists keys with long names.
type listed struct{ *owner }

func (listed) Scan(context.Context, session.Filter) (list []session.Summary, _ session.Position, _ error) {
	for i := range 100 {
		list = append(list, session.Summary{ID: session.KeyID(0, []byte(strings.Repeat("a", 998)+strconv.Itoa(10+i%90)))})
	}
	return list, 0, nil
}

func TestPatterns_thatTakeLongAreRejected(t *testing.T) {
	t.Parallel()
	o := &owner{}
	_, addr := serve(t, o, withHub, func(opt *Options) { opt.Sessions = listed{o} })
	c := dial(t, addr)
	name, costly := strings.Repeat("a", 998), "*"+strings.Repeat("a", 200)+"b"
	const refusal = "-ERR a pattern that takes this long to match is not supported\r\n"
	c.send(encode("KEYS", costly) + encode("SCAN", "0", "MATCH", costly))
	c.want(strings.Repeat(refusal, 2))
	c.send(encode("CONFIG", "GET", strings.Repeat("*", maxPatterns)) + "KEYS *99\nKEYS *\nDBSIZE\n")
	c.want("-ERR the patterns of CONFIG GET can have 8192 bytes\r\n*1\r\n$1000\r\n" + name + "99\r\n*100\r\n")
	c.skip(200)
	c.want(":100\r\n")
}

// The subscriber whose patterns take too long is closed. The publisher and other subscribers lose nothing.
func TestPatterns_costlySubscriberPays(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{}, withHub)
	costly, many, c := dial(t, addr), dial(t, addr), dial(t, addr)
	costly.send(withKeys("PSUBSCRIBE", "*"+strings.Repeat("[a-z]", 100), 1000))
	costly.skip(6 * 1000)
	many.send(withKeys("PSUBSCRIBE", "*:", 300) + "PSUBSCRIBE *aa\n")
	many.skip(6 * 301)
	for _, length := range []int{2000, 600} { // a long channel is not the subscriber's fault
		costly.send("PING\n")
		costly.want("*2\r\n$4\r\npong\r\n$0\r\n\r\n")
		channel := strings.Repeat("a", length)
		c.send(encode("PUBLISH", channel, "x"))
		c.want(":1\r\n")
		many.want("*4\r\n$8\r\npmessage\r\n$3\r\n*aa\r\n$" + strconv.Itoa(length) + "\r\n" + channel + "\r\n$1\r\nx\r\n")
	}
	if last := costly.closed(); last != "-ERR "+errCostlyPatterns.Error() {
		t.Errorf("the connection ends with %.100q", last)
	}
}
