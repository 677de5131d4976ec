package affinity

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// arrivalFor is for how long a client stays at an address that it was redirected to.
const arrivalFor = time.Minute

// Fingerprint is what all agents see alike of a client.
type Fingerprint struct {
	Browser uint64     // a hash of its User-Agent and Accept-Language
	Network netip.Addr // not valid: unknown
}

// FingerprintOf returns the fingerprint of the client at a network address.
func FingerprintOf(q *http1.Request, network netip.Addr) Fingerprint {
	var h xxhash.Digest
	h.Reset()
	h.Write(q.Value("user-agent"))
	h.Write([]byte{0})
	h.Write(q.Value("accept-language"))
	return Fingerprint{h.Sum64(), network}
}

// matches reports whether both may be one client. Its addresses differ legitimately if
// it reaches one agent by IPv6 and another by IPv4, from its own machine, or one of
// them through a balancer on a private network that hides it.
func (f Fingerprint) matches(o Fingerprint) bool {
	n, m := f.Network, o.Network
	return f.Browser == o.Browser && (n == m || !n.IsValid() || !m.IsValid() || n.Is4() != m.Is4() ||
		n.IsLoopback() || m.IsLoopback() || n.IsPrivate() != m.IsPrivate())
}

// Redirects issues tokens and accepts each of them once. Its methods may be called from
// any goroutine.
type Redirects struct {
	keys     atomic.Pointer[tokenKeys]
	used     usedTokens
	arrivals *cache[time.Time] // the sessions that came to this member's own address by a token
}

// NewRedirects returns a Redirects without keys, which issues and accepts no token.
func NewRedirects() *Redirects {
	r := &Redirects{used: usedTokens{since: time.Now().Truncate(time.Millisecond)}, arrivals: newCache[time.Time](bindingsHalf)}
	r.keys.Store(&tokenKeys{})
	return r
}

// SetKeys sets the secrets, of 32 bytes each, that tokens are encrypted with. The first
// encrypts, all decrypt.
func (r *Redirects) SetKeys(secrets [][]byte) error {
	keys, err := newTokenKeys(secrets)
	if err == nil {
		r.keys.Store(&keys)
	}
	return err
}

// Location returns the address of a request target at base, with a token for the session
// if there can be one.
func (r *Redirects) Location(c *Client, f Fingerprint, base, session, tag string) []byte {
	if session != "" {
		if token, ok := r.keys.Load().seal(c.route.Name, base, f, session, tag, c.now); ok {
			return appendToken([]byte(base), c.request.Target, token)
		}
	}
	return append([]byte(base), c.request.Target...)
}

// Redeem accepts a token that a client brings to a base address. It returns the claims
// also with ErrOtherClient.
func (r *Redirects) Redeem(c *Client, f Fingerprint, base string, token []byte) (Claims, error) {
	claims, err := r.keys.Load().open(c.route.Name, base, token, c.now)
	if err == nil && !claims.matches(f) {
		err = ErrOtherClient
	}
	if err == nil { // last: the attempt of another client does not use the token up
		err = r.used.add(&claims, c.now)
	}
	return claims, err
}

// Replaces reports whether the client gets the session of a redeemed token. It does not if
// it has that session already, a later one, or one that is alive, which no link may
// replace. Nor does a session return that has ended: a log-out at this address does not
// reach the cookie at the other. It BLOCKS for up to existsTimeout.
func (r *Redirects) Replaces(c *Client, claims *Claims) (bool, error) {
	_, issued, err := c.sessions.Parse(claims.ID)
	if err != nil {
		return false, err
	}
	r.arrivals.put(claims.ID, c.now)
	if c.ID == claims.ID {
		return c.Tag != claims.Tag || c.FromApplication, nil
	}
	if !c.canReplace(claims.ID, issued) {
		if c.State == ValidID {
			r.arrivals.put(c.ID, c.now)
		}
		return false, nil
	}
	c.sessions.Touch(claims.ID)
	return true, nil
}

func (c *Client) canReplace(id string, issued time.Time) bool {
	if c.State == UnverifiedID || c.State == ValidID && c.issued.After(issued) {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), existsTimeout)
	defer cancel()
	if c.State == ValidID {
		if exists, known := c.sessions.Exists(ctx, c.ID); exists || !known {
			return false
		}
	}
	return !c.sessions.Ended(ctx, id)
}

// HasArrived reports whether the client's session came to this member by a token a short
// while ago. It stays then, even if two members disagree about where the session is.
func (r *Redirects) HasArrived(c *Client) bool {
	at, ok := r.arrivals.get(c.ID)
	return ok && c.now.Sub(at) < arrivalFor
}
