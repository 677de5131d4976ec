package pubsub_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// reader keeps what it gets, with the pattern in front.
type reader chan string

func (r reader) Deliver(pattern string, m pubsub.Message) {
	r <- pattern + " " + string(m.Channel) + " " + string(m.Data)
}

func (r reader) want(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		select {
		case got := <-r:
			if got != text {
				t.Errorf("received %q, want %q", got, text)
			}
		case <-time.After(time.Minute):
			t.Fatalf("%q has not arrived", text)
		}
	}
	if len(r) > 0 {
		t.Errorf("received %q, too", <-r)
	}
}

// hubs returns the hubs of two members.
func hubs(t *testing.T) (here, there *pubsub.Hub) {
	var all [2]*pubsub.Hub
	var addrs [2]string
	log, ctx := hclog.NewNullLogger(), t.Context()
	for i, name := range []string{"here", "there"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		addrs[i] = l.Addr().String()
		self := wire.Hello{ID: member.NewID(), Name: name, Boot: member.NewBoot()}
		transport := wire.New(wire.Options{Listener: l, Keyring: secret.NewKeyring(secret.Known()), Self: func() wire.Hello { return self }}, log)
		other := []string{"there", "here"}[i]
		all[i] = pubsub.New(transport, func() []rpc.Target { return []rpc.Target{{Name: other, Addr: addrs[1-i]}} }, log)
		for _, run := range []func(context.Context) error{transport.Run, all[i].Run} {
			ended := make(chan error, 1)
			t.Cleanup(func() { // the context has ended
				if err := <-ended; err != nil {
					t.Error(err)
				}
			})
			defer func() { go func() { ended <- run(ctx) }() }() // when addrs are known
		}
	}
	return all[0], all[1]
}

// A message reaches the subscribers of all members: once for the channel, and once for each pattern.
func TestHub_publish(t *testing.T) {
	t.Parallel()
	here, there := hubs(t)
	near, far := make(reader, 10), make(reader, 10)
	here.Subscribe(near, "news", false)
	there.Subscribe(far, "news", false)
	there.Subscribe(far, "news", false)
	there.Subscribe(far, "n?ws", true)
	there.Subscribe(far, "n?ws", false)
	publish := func(channel string, want int) {
		t.Helper()
		if n := here.Publish(t.Context(), pubsub.Message{Channel: []byte(channel), Data: []byte("hello")}); n != want {
			t.Errorf("%d subscribers got the message in %s, want %d", n, channel, want)
		}
	}
	publish("news", 3)
	near.want(t, " news hello")
	far.want(t, " news hello", "n?ws news hello")
	publish("old", 0)
	there.Unsubscribe(far, "news", false)
	publish("news", 2)
	near.want(t, " news hello")
	far.want(t, "n?ws news hello")
}

// The owner of a key tells the members whose clients want to know of its end.
func TestHub_endedKeys(t *testing.T) {
	t.Parallel()
	here, there := hubs(t)
	far := make(reader, 10_000)
	there.Subscribe(far, "__keyevent@2__:expired", false)
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); len(far) == 0; <-tick.C {
		if time.Now().After(end) {
			t.Fatal("no event has arrived")
		}
		here.KeyEnded(session.KeyID(2, []byte("cart")), 2, false)
		here.KeyEnded(session.KeyID(1, []byte("cart")), 2, true)
		here.KeyEnded(session.KeyID(2, []byte("cart")), 2, true)
	}
	if got, want := <-far, " __keyevent@2__:expired cart"; got != want {
		t.Errorf("received %q, want %q", got, want)
	}
}

// A list of channels is never short of those that took a member too long.
func TestHub_rejectsCostlyQueries(t *testing.T) {
	t.Parallel()
	here, there := hubs(t)
	there.Subscribe(make(reader), strings.Repeat("a", 1000), false)
	for _, hub := range []*pubsub.Hub{here, there} {
		if _, err := hub.Subscribers(t.Context(), pubsub.Query{Match: []byte("*" + strings.Repeat("a", 200) + "b")}); !errors.Is(err, glob.ErrCostly) {
			t.Errorf("the error is %v", err)
		}
		if counts, err := hub.Subscribers(t.Context(), pubsub.Query{Match: []byte("*a")}); err != nil || len(counts) != 1 {
			t.Errorf("%d channels, %v", len(counts), err)
		}
	}
}

// subscribing changes a subscription when it gets a message, as an event loop may do meanwhile.
type subscribing struct{ hub *pubsub.Hub }

func (s subscribing) Deliver(string, pubsub.Message) { s.hub.Subscribe(s, "other", false) }

func TestHub_deliversWithoutItsLock(t *testing.T) {
	t.Parallel()
	here, _ := hubs(t)
	here.Subscribe(subscribing{here}, "n*", true)
	if n := here.Publish(t.Context(), pubsub.Message{Channel: []byte("news")}); n != 1 {
		t.Errorf("%d subscribers got the message", n)
	}
}
