package httpapi

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/rondel-project/rondel/agent/httpapi/overview"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// pastedID returns the session's id from the value of a cookie: the proxy's is the id, a dot and a
// tag; that of Express is "s:", the application's own id, a dot and a signature. Any id is returned
// as it is.
func pastedID(text string) string {
	if session.ID(text).IsKey() {
		return string(session.IDFromText(text))
	}
	if plain, err := url.PathUnescape(text); err == nil {
		text = plain
	}
	id, _, _ := strings.Cut(text, ".")
	if own, ok := strings.CutPrefix(id, "s:"); ok {
		return "app:" + own
	}
	return id
}

func (s *Server) sessionExplain(r *request) (any, error) {
	id := pastedID(r.names[0])
	slot, err := s.o.Ring.Locate(id)
	if err != nil {
		return nil, err
	}
	if _, err := s.tokenOf(r); err != nil && !r.fromSocket() && !s.explanations.allow(r.RemoteAddr) {
		return nil, failure(http.StatusServiceUnavailable, api.CodeOverloaded,
			"too many explanations without a token, each of which asks all members; try again later, or send a token")
	}
	out := api.SessionExplanation{ID: session.ID(id).Text(), Slot: int(slot), Last: s.o.Catalog.LastRequest(r.Context(), id), Moves: s.moves.of(slot)}
	out.Owner, out.Copies = s.o.Sessions.Copies(r.Context(), session.ID(id))
	out.Copies = list(out.Copies)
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
