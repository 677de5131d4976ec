package httpapi

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/rondel-project/rondel/agent/httpapi/overview"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/api"
)

func (s *Server) sessionExplain(r *request) (any, error) {
	if _, err := s.tokenOf(r); err != nil && !r.fromSocket() && !s.explanations.allow(r.RemoteAddr) {
		return nil, failure(http.StatusServiceUnavailable, api.CodeOverloaded,
			"too many explanations without a token, each of which asks all members; try again later, or send a token")
	}
	found, err := s.search(r, r.names[0])
	if err != nil {
		return nil, err
	}
	first := found[0]
	out := api.SessionExplanation{
		ID: first.id.Text(), Slot: int(first.slot), Owner: first.owner, Copies: list(first.copies),
		Last: s.o.Catalog.LastRequest(r.Context(), string(cmp.Or(first.proxyID, first.id))), Moves: s.moves.of(first.slot),
	}
	for _, other := range found[1:] {
		out.Others = append(out.Others, other.id.Text())
	}
	overview.Explain(&out)
	return out, nil
}

// clientLimits limits a kind of request for each client address by itself, so that no client can use
// up what others need. Only the last addresses are remembered.
type clientLimits struct {
	rate  rate.Limit
	burst int

	mu       sync.Mutex // guards byClient
	byClient map[netip.Prefix]*rate.Limiter
}

const maxLimitedClients = 1000

// allow reports whether the client at an address, with its port, may send a request now. An IPv6
// client can choose among the addresses of its network, so these count as one.
func (c *clientLimits) allow(remote string) bool {
	at, _ := netip.ParseAddrPort(remote) // net/http's; others count as one client
	addr := at.Addr().Unmap()
	client, _ := addr.Prefix(min(64, addr.BitLen()))
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := c.byClient[client]
	if limit == nil {
		if c.byClient == nil || len(c.byClient) >= maxLimitedClients {
			c.byClient = make(map[netip.Prefix]*rate.Limiter)
		}
		limit = rate.NewLimiter(c.rate, c.burst)
		c.byClient[client] = limit
	}
	return limit.Allow()
}

// moves remembers the previous owners of slots.
type moves struct {
	mu     sync.Mutex // guards the fields
	epoch  ring.Epoch
	owners [ring.Slots]string
	moves  [ring.Slots][]api.SessionMove
}

const maxMoves = 8 // of one slot

func (m *moves) observe(now time.Time, t *ring.Table) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t.Epoch == m.epoch {
		return
	}
	m.epoch = t.Epoch
	for h := range t.Slots {
		owner, was := memberName(t, t.Slots[h].Owner), m.owners[h]
		if was != "" && owner != was {
			m.moves[h] = append(m.moves[h], api.SessionMove{Time: now.UTC().Truncate(time.Millisecond), From: was, To: owner})
			m.moves[h] = m.moves[h][max(0, len(m.moves[h])-maxMoves):]
		}
		m.owners[h] = owner
	}
}

func (m *moves) of(h ring.Slot) []api.SessionMove {
	m.mu.Lock()
	defer m.mu.Unlock()
	return list(slices.Clone(m.moves[h]))
}
