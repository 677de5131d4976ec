package token

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/internal/beat"
)

// ErrRevoked means that an operator has ended a token.
var ErrRevoked = errors.New("the token was revoked")

const (
	// sweepEvery is how often the rights of open connections are checked again.
	sweepEvery = 250 * time.Millisecond
	// inUseFor is how long a token counts as in use after a client has sent it. A daily job stays in.
	inUseFor = 25 * time.Hour
)

// Gate decides for all ports of an agent whether a token is valid, and ends the connections of
// those that no longer are. Its methods may be called from any goroutine.
type Gate struct {
	// Now returns the time by which tokens expire. It may be set before the first use.
	Now func() time.Time

	keyring *secret.Keyring
	revoked func(ID) bool

	mu       sync.Mutex // guards the rest
	used     map[ID]use
	holds    map[*hold]struct{}
	sweeping bool // a sweep is scheduled
}

// Login is a token that a client has sent, with the secret that signed it.
type Login struct {
	Token
	signer secret.Secret
}

type use struct {
	Login
	last time.Time
}

type hold struct {
	allowed func() bool
	end     func()
}

// NewGate returns a gate for the tokens that are signed with a secret of the keyring.
func NewGate(keyring *secret.Keyring, revoked func(ID) bool) *Gate {
	return &Gate{Now: time.Now, keyring: keyring, revoked: revoked, used: map[ID]use{}, holds: map[*hold]struct{}{}}
}

// Verify returns the token in a text, if it is valid.
func (g *Gate) Verify(text string) (Login, error) {
	l, err := read(text, g.keyring.Get())
	if err == nil {
		err = g.check(l)
	}
	if err == nil || errors.Is(err, ErrExpired) {
		g.note(l)
	}
	if err != nil {
		return Login{}, err
	}
	return l, nil
}

// IsValid reports whether a token that Verify has returned is still valid.
func (g *Gate) IsValid(l Login) bool {
	if g.check(l) != nil {
		return false
	}
	g.note(l)
	return true
}

func (g *Gate) check(l Login) error {
	switch {
	case !slices.Contains(g.keyring.Get(), l.signer):
		return ErrInvalid
	case g.revoked(l.ID):
		return ErrRevoked
	case !g.Now().Before(l.Expires):
		return ErrExpired
	}
	return nil
}

func (g *Gate) note(l Login) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.used[l.ID] = use{l, g.Now()}
}

// Hold watches an open connection until release is called. Once allowed returns false, it calls end
// in a goroutine of its own.
func (g *Gate) Hold(allowed func() bool, end func()) (release func()) {
	h := &hold{allowed, end}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holds[h] = struct{}{}
	if !g.sweeping {
		g.sweeping = true
		time.AfterFunc(beat.Next(sweepEvery), g.sweep)
	}
	return func() { g.release(h) }
}

// release reports whether the connection was still watched.
func (g *Gate) release(h *hold) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, held := g.holds[h]
	delete(g.holds, h)
	return held
}

func (g *Gate) sweep() {
	g.mu.Lock()
	all := slices.Collect(maps.Keys(g.holds))
	if g.sweeping = len(all) > 0; g.sweeping {
		time.AfterFunc(beat.Next(sweepEvery), g.sweep)
	}
	g.mu.Unlock()
	for _, h := range all {
		if !h.allowed() && g.release(h) {
			go h.end()
		}
	}
}

// Expiring returns the tokens in use that expire within a time, the earliest first. An expired one is
// among them if clients have sent it since.
func (g *Gate) Expiring(within time.Duration) (out []Token) {
	now := g.Now()
	g.mu.Lock()
	maps.DeleteFunc(g.used, func(_ ID, u use) bool { return now.Sub(u.last) > inUseFor })
	all := slices.Collect(maps.Values(g.used))
	g.mu.Unlock()
	for _, u := range all {
		if u.Expires.Sub(now) > within {
			continue
		}
		if err := g.check(u.Login); err == nil || errors.Is(err, ErrExpired) && !u.last.Before(u.Expires) {
			out = append(out, u.Token)
		}
	}
	slices.SortFunc(out, func(a, b Token) int { return cmp.Or(a.Expires.Compare(b.Expires), slices.Compare(a.ID[:], b.ID[:])) })
	return out
}
