package acme_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/auth/acme"
	"github.com/rondel-project/rondel/agent/auth/acmetest"
)

// silentPeers are other agents that never respond in time.
type silentPeers struct {
	others
	asked atomic.Int32
}

func (o *silentPeers) Response(ctx context.Context, _ acme.Kind, _ string) ([]byte, bool) {
	o.asked.Add(1)
	<-ctx.Done()
	return nil, false
}

// Many requests with invented tokens do not prevent the authority's request from being
// answered by an agent that did not order.
func TestManager_floodOfTokens(t *testing.T) {
	t.Parallel()
	a := acmetest.Start(t, acmetest.Quarter)
	toFirst, toSecond := &silentPeers{}, &others{turn: true}
	second := startOpen(t, a, func(o *acme.Options) { o.TLS, o.Peers = false, toFirst })

	ctx, cancel := context.WithCancel(t.Context())
	var flood sync.WaitGroup
	defer flood.Wait()
	defer cancel()
	for n := range 32 {
		flood.Go(func() {
			tick := time.NewTicker(time.Millisecond)
			defer tick.Stop()
			for i := 0; ctx.Err() == nil; i++ {
				if text, ok := second.Respond(ctx, fmt.Sprintf("made-up-%d-%d", n, i)); ok {
					t.Errorf("a made-up token is answered with %q", text)
				}
				<-tick.C
			}
		})
	}
	second.await(t, "the flood", func() bool { return toFirst.asked.Load() >= 8 })

	toSecond.them = second.Manager
	first := start(t, a, func(o *acme.Options) { o.TLS, o.Peers = false, toSecond })
	first.await(t, "the certificate", func() bool { return len(first.certificates()) == 1 })
	if a.HTTP.Connections() == 0 {
		t.Error("the authority has not asked")
	}
}

func TestManager_challengesOfOtherAgentsAreBounded(t *testing.T) {
	t.Parallel()
	a := acmetest.Start(t, acmetest.Quarter)
	s := start(t, a, func(o *acme.Options) { o.Peers = &others{} })
	for name, answer := range map[string]string{"": "x", "a/b": "x", "long": string(make([]byte, 1<<20)), "none": ""} {
		if s.Receive(acme.HTTP01, name, []byte(answer)) {
			t.Errorf("%q is kept", name)
		}
	}
	kept := 0
	for n := range 5000 {
		if s.Receive(acme.HTTP01, fmt.Sprint("token", n), []byte("x")) {
			kept++
		}
	}
	if kept == 0 || kept == 5000 {
		t.Errorf("%d answers are kept", kept)
	}
	if text, ok := s.Respond(t.Context(), "token0"); !ok || text != "x" {
		t.Errorf("%q, %v", text, ok)
	}
}
