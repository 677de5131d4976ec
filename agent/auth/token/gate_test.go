package token_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
)

const day = 24 * time.Hour

// cluster has what a gate decides by.
type cluster struct {
	*token.Gate
	keyring *secret.Keyring
	revoked atomic.Value // of token.ID
}

func newCluster() *cluster {
	c := &cluster{keyring: secret.NewKeyring(secret.Known())}
	c.Gate = token.NewGate(c.keyring, func(id token.ID) bool { return c.revoked.Load() == id })
	return c
}

func (c *cluster) login(t *testing.T, ttl time.Duration) token.Login {
	t.Helper()
	l, err := c.Verify(token.New(token.Service, time.Now().Add(ttl)).Sign(secret.Known()))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestGate_endsConnectionsWithinASecond(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*cluster, token.Login){
		"revoked":        func(c *cluster, l token.Login) { c.revoked.Store(l.ID) },
		"expired":        func(_ *cluster, l token.Login) { time.Sleep(time.Until(l.Expires)) },
		"secret removed": func(c *cluster, _ token.Login) { c.keyring.Set([]secret.Secret{secret.New()}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster()
			l := c.login(t, time.Minute)
			var ends atomic.Int32
			hold := func() func() { return c.Hold(func() bool { return c.IsValid(l) }, func() { ends.Add(1) }) }
			hold()()
			time.Sleep(time.Second) // nothing is watched
			hold()
			hold()()
			if time.Sleep(10 * time.Second); ends.Load() != 0 {
				t.Errorf("%s: a connection has ended before its token", name)
			}
			end(c, l)
			if time.Sleep(time.Second); ends.Load() != 1 {
				t.Errorf("%s: %d ends, want that of the open connection", name, ends.Load())
			}
		})
	}
}

func TestGate_Expiring(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster()
		want := func(when string, tokens ...token.Token) {
			t.Helper()
			if got := c.Expiring(7 * day); !slices.Equal(got, tokens) {
				t.Errorf("%s: %v, want %v", when, got, tokens)
			}
		}
		connected, unused, short, revoked := c.login(t, 8*day), c.login(t, 6*day), c.login(t, time.Hour), c.login(t, day)
		c.revoked.Store(revoked.ID)
		want("at first", short.Token, unused.Token)
		time.Sleep(2 * time.Hour)
		want("after an expiry", unused.Token)
		if _, err := c.Verify(short.Sign(secret.Known())); err == nil {
			t.Error("an expired token is accepted")
		}
		want("after a client has sent the expired one", short.Token, unused.Token)
		time.Sleep(2 * day)
		c.IsValid(connected)
		want("two days later", connected.Token)
	})
}
