package gossip

import (
	"context"
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// CopyFile is in a data directory that was found to be a copy, so that a restart does not forget that. It has the
// address of the agent that said so.
const CopyFile = "is-copy"

// otherRun is since when agents reject this one because they list another run of its member.
type otherRun struct {
	mu          sync.Mutex
	at          netip.AddrPort // of the last of them
	first, last time.Time
	isCopy      bool // see Gossip.IsCopy
}

// note records the outcome of a handshake.
func (r *otherRun) note(addr netip.AddrPort, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.isCopy:
	case errors.Is(err, errOldRun):
		if r.at, r.last = addr, time.Now(); r.first.IsZero() {
			r.first = r.last
		}
	case err == nil || addr == r.at:
		r.at, r.first, r.last = netip.AddrPort{}, time.Time{}, time.Time{}
	}
}

// load reads the CopyFile of a data directory, if there is one.
func (r *otherRun) load(dir string) {
	if text, err := os.ReadFile(filepath.Join(dir, CopyFile)); dir != "" && err == nil {
		r.at, _ = netip.ParseAddrPort(string(text)) // it is only shown
		r.isCopy = true
	}
}

// IsCopy reports whether an earlier run of this member has responded, so that this agent's data directory is a copy.
// The agent then joins nobody any more. Otherwise it would take the member's place at that one's next restart.
func (g *Gossip) IsCopy() bool {
	g.otherRun.mu.Lock()
	defer g.otherRun.mu.Unlock()
	return g.otherRun.isCopy
}

// OtherRun returns an agent that rejects this one because it lists another run of this member, or an invalid
// address. lasting says that the run has responded, or that gossip would have found it dead by now.
func (g *Gossip) OtherRun() (at netip.AddrPort, lasting bool) {
	r := &g.otherRun
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isCopy && time.Since(r.last) >= mismatchShown {
		return netip.AddrPort{}, false
	}
	return r.at, r.isCopy || r.last.Sub(r.first) > g.times.detection+reclaimTime/2
}

// staysAwayFrom reports whether this agent may be a copy, and so must not join the cluster by being dialled.
func (g *Gossip) staysAwayFrom(h hello) bool {
	at, _ := g.OtherRun()
	return (at.IsValid() || g.IsCopy()) && g.size.Load() <= 1 && h.meta.ID != g.opts.Meta.ID
}

var errSecondRun = errors.New("another run of its member is alive under another name")

// isSecondRun reports whether the agent that has replied is a second run of a member, under another name. It
// would be refused if it had dialled this one, but it may not have tried yet. memberlist keeps two of one name apart.
func (g *Gossip) isSecondRun(p reply) bool {
	if len(p.entry) != 16 {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	m := g.members.byID(member.IDFromBytes([16]byte(p.entry)))
	return m != nil && m.IsPresent() && m.Name != p.detail
}

// pointToOtherRunLocked completes a refusal. If this agent is the other run of the refused member, it says
// for how long it has run. Otherwise it says where the other run is.
func (g *Gossip) pointToOtherRunLocked(h hello, p reply) reply {
	if h.meta.ID != g.meta.ID {
		if m := g.members.byID(h.meta.ID); m != nil && m.IsPresent() {
			p.entry = appendAddrPort(nil, m.Gossip())
		}
	} else if !g.IsCopy() {
		p.seen, p.entry = member.Alive, binary.BigEndian.AppendUint64(nil, uint64(time.Since(g.started)))
	}
	return p
}

// findOtherRun follows a refusal to the other run of this member. It waits until that run is overdue, since
// the former address of a machine that has moved does not respond.
func (g *Gossip) findOtherRun(ctx context.Context, p reply) {
	if _, lasting := g.OtherRun(); lasting && p.seen != member.Alive && len(p.entry) > 0 {
		var err error
		if p, err = g.trans.ask(ctx, newReader(p.entry).addrPort(), g.hello(helloAsk)); !errors.Is(err, errOldRun) {
			return
		}
	}
	if p.seen == member.Alive && len(p.entry) == 8 && g.size.Load() <= 1 && time.Duration(binary.BigEndian.Uint64(p.entry)) > time.Since(g.started) {
		g.becomeCopy()
	}
}

func (g *Gossip) becomeCopy() {
	r := &g.otherRun
	r.mu.Lock()
	was, at := r.isCopy, r.at
	r.isCopy = true
	r.mu.Unlock()
	if was || g.opts.DataDir == "" {
		return
	}
	if err := wholefile.Write(filepath.Join(g.opts.DataDir, CopyFile), []byte(at.String())); err != nil {
		g.log.Warn("cannot record that the data directory is a copy", "error", err)
	}
}
