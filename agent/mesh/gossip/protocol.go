package gossip

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

var (
	// ErrVersion means that two agents have no protocol in common.
	ErrVersion = errors.New("protocol version mismatch")

	errProtocol1 = fmt.Errorf("%w: it speaks protocol 1 (release 9cec3f5), which cannot run beside this version: stop all agents, then upgrade them", ErrVersion)
)

// mismatchShown is how long Mismatch reports an agent. RetryJoin meets it again within that time.
const mismatchShown = 2 * retryMax

// mismatch is the last meeting with an agent that has no protocol in common with this one.
type mismatch struct {
	err error
	at  time.Time
}

// Mismatch returns an error that wraps ErrVersion if this agent has lately failed to join another
// for that reason.
func (g *Gossip) Mismatch() error {
	if m := g.mismatch.Load(); m != nil && time.Since(m.at) < mismatchShown {
		return m.err
	}
	return nil
}

// protocolConflictLocked describes why an agent cannot run beside this one, or returns "".
func (g *Gossip) protocolConflictLocked(name string, theirs member.Protocols) string {
	if g.meta.Protocols.Overlaps(theirs) {
		return ""
	}
	older := name
	if theirs.Newest() > g.meta.Protocols.Newest() {
		older = g.opts.Name
	}
	return fmt.Sprintf("%s speaks protocol %s, %s speaks %s: upgrade %s", g.opts.Name, g.meta.Protocols, name, theirs, older)
}

// noteMismatch keeps the error of a handshake for Mismatch, if it is one.
func (g *Gossip) noteMismatch(addr netip.AddrPort, err error) {
	if errors.Is(err, ErrVersion) {
		g.mismatch.Store(&mismatch{fmt.Errorf("the agent at %s: %w", addr, err), time.Now()})
	}
}

// isProtocol1Reply reports whether a reply is of protocol 1. Its codes 3 and 4 say that it has no
// key or another one; later protocols send those codes only encrypted.
func isProtocol1Reply(f frame) bool { return !f.sealed && (f.kind == 3 || f.kind == 4) }

// isProtocol1Hello reports whether a hello that the gossip keys do not open is of protocol 1, which
// encrypts with the secret itself, or not at all.
func (t *transport) isProtocol1Hello(f frame) bool {
	var keys [][]byte
	for _, s := range t.gossip.opts.Keyring.Get() {
		keys = append(keys, s.Bytes())
	}
	body, err := sealer{func() [][]byte { return keys }}.open(f)
	return err == nil && len(body) > 0
}
