package gossip

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

const (
	peersFile  = "known-peers.json"
	peersLimit = 256 // addresses taken from a file
	peersDelay = 2 * time.Second
)

// peers are the addresses at which members were last seen. They are kept in a file, so
// that an agent finds its cluster again after a restart.
type peers map[netip.AddrPort]peer

// peer is one entry of the file.
type peer struct {
	Name string
	ID   member.ID
	Addr netip.AddrPort
	Seen time.Time // to the hour, so that the file seldom changes
}

type peersDoc struct{ Peers []peer }

// loadPeers reads the file in dir, if there is one. A broken one is ignored: gossip
// finds the same again.
func loadPeers(dir string, self member.ID, log hclog.Logger) peers {
	known := peers{}
	if dir == "" {
		return known
	}
	path := filepath.Join(dir, peersFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return known
	}
	var doc peersDoc
	if err == nil {
		doc, err = parsePeers(b)
	}
	if err != nil {
		log.Warn("ignored the file of known peers: it cannot be read", "file", path, "error", err)
		return known
	}
	for _, p := range doc.Peers {
		if p.ID != self && len(known) < peersLimit {
			known[p.Addr] = p
		}
	}
	return known
}

func parsePeers(b []byte) (peersDoc, error) {
	var doc peersDoc
	if err := json.Unmarshal(b, &doc); err != nil {
		return peersDoc{}, err
	}
	for i, p := range doc.Peers {
		if !p.Addr.IsValid() || p.Addr.Port() == 0 {
			return peersDoc{}, fmt.Errorf("peer %d has no address", i)
		}
	}
	return doc, nil
}

// update adds where the other members are now, and removes what is out of date.
func (p peers) update(others []*Member, now time.Time) {
	for addr, known := range p {
		outdated := func(m *Member) bool {
			return m.ID == known.ID && (m.Gossip() != addr || m.Status == member.Left)
		}
		if now.Sub(known.Seen) > keepFailed || slices.ContainsFunc(others, outdated) {
			delete(p, addr)
		}
	}
	for _, m := range others {
		if m.IsPresent() {
			p[m.Gossip()] = peer{m.Name, m.ID, m.Gossip(), now.UTC().Truncate(time.Hour)}
		}
	}
}

// peersLoop writes the file when members changed, at most every two seconds.
func (g *Gossip) peersLoop(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-g.wakePeers:
		}
		sleep(ctx, peersDelay) // what changes until then, or until the end, is written too
		g.savePeers()
	}
}

func (g *Gossip) savePeers() {
	doc := peersDoc{Peers: []peer{}}
	g.mu.Lock()
	var others []*Member
	for name, m := range g.members.byName {
		if name != g.opts.Name {
			others = append(others, m)
		}
	}
	g.peers.update(others, time.Now())
	for _, p := range g.peers {
		doc.Peers = append(doc.Peers, p)
	}
	g.mu.Unlock()
	if g.opts.DataDir == "" {
		return
	}
	slices.SortFunc(doc.Peers, func(a, b peer) int { return strings.Compare(a.Name, b.Name) })
	b, err := json.MarshalIndent(doc, "", "  ")
	if err == nil && bytes.Equal(b, g.savedPeers) {
		return
	}
	if err == nil {
		err = wholefile.Write(filepath.Join(g.opts.DataDir, peersFile), append(b, '\n'))
	}
	if err != nil {
		g.log.Warn("known peers are not saved", "error", err)
		return
	}
	g.savedPeers = b
}
