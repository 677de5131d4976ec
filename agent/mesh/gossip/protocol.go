package gossip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

var (
	// ErrVersion means that two agents have no protocol in common.
	ErrVersion = errors.New("protocol version mismatch")

	errProtocol1 = fmt.Errorf(`%w: it speaks protocol 1 (release 9cec3f5), which cannot run beside this version: `+
		`stop all agents, then upgrade them. Sessions survive that only with durability = "disk"`, ErrVersion)
	errProtocol2 = fmt.Errorf("%w: it speaks protocol 2 (release d9758204), which cannot run beside this version. %s", ErrVersion, UpgradeWays)
)

// UpgradeWays is the advice for an agent that is too old.
const UpgradeWays = "A cluster of a release before e4bf5682 keeps its sessions in one of two ways: " +
	"upgrade it one agent at a time, through those of 7944fcee, 3c72b741 and e4bf5682 that are newer, each on all members; " +
	"or stop all its agents, and then start them with this version. " +
	`Release d9758204 (protocol 2) saves nothing at a stop, so first export sessions that it has in memory. See "Older releases" in the manual`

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
func (g *Gossip) protocolConflictLocked(name string, other member.Meta) string {
	ours, theirs := g.meta.Protocols, other.Protocols
	if g.meta.Cluster == [16]byte{} && other.Cluster != [16]byte{} {
		theirs.Max = theirs.Min // a new member has to speak what that cluster uses now
	}
	if ours.Overlaps(theirs) {
		return ""
	}
	conflict := fmt.Sprintf("%s speaks protocol %s, %s speaks %s: upgrade ", g.opts.Name, ours, name, theirs)
	if theirs.Newest() > ours.Newest() {
		return conflict + g.opts.Name
	}
	return conflict + name + ". " + UpgradeWays
}

// versionError returns why an agent that has replied to a hello cannot run beside this one, or nil.
func (g *Gossip) versionError(kind, code byte, p reply) error {
	if code == replyOK && kind == helloAsk && len(p.entry) == 0 { // only protocol 2 neither checks protocols nor sends its id
		return errProtocol2
	}
	if code != replyVersion {
		return nil
	}
	// An earlier release advises only to upgrade the older agent, which would take down one member after the other.
	if conflict, older, _ := strings.Cut(p.detail, ": upgrade "); older != g.opts.Name && !strings.Contains(older, " ") {
		return fmt.Errorf("%w: %s. %s", ErrVersion, conflict, UpgradeWays)
	}
	return fmt.Errorf("%w: %s", ErrVersion, p.detail)
}

// CheckVersions asks the agents at some addresses, and the members of this agent's last run, whether they can run
// beside it. It joins none. It returns an error that wraps ErrVersion for one that cannot, and ignores all other errors.
func (g *Gossip) CheckVersions(ctx context.Context, addrs []string) error {
	targets, _ := resolve(ctx, g.opts.Resolver, addrs, g.self) // Join reports names that cannot be resolved
	g.mu.Lock()
	targets = slices.AppendSeq(targets, maps.Keys(g.peers))
	g.mu.Unlock()
	slices.SortFunc(targets, netip.AddrPort.Compare)
	var group errgroup.Group
	for _, to := range slices.Compact(targets) {
		group.Go(func() error {
			if _, err := g.trans.ask(ctx, to, g.hello(helloAsk)); errors.Is(err, ErrVersion) {
				return fmt.Errorf("the agent at %s: %w", to, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// mismatchWith returns the error that wraps ErrVersion if this agent has rejected the one at an address since
// their last handshake.
func (g *Gossip) mismatchWith(addr netip.AddrPort) error {
	g.joinErrors.mu.Lock()
	defer g.joinErrors.mu.Unlock()
	if err := g.joinErrors.at[addr].err; errors.Is(err, ErrVersion) {
		return err
	}
	return nil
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
