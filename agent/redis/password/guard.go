package password

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/redis/fair"
)

const (
	pause       = 50 * time.Millisecond // for which a wrong password holds the only turn
	memory      = time.Minute           // for which a network has to take turns after a wrong password
	maxNetworks = 1 << 14               // that are remembered; all others have to take turns
	maxRejected = 1 << 14               // wrong passwords that are remembered
)

// Verdict is the result of a check.
type Verdict int

// Only Right lets a client in.
const (
	Unchecked Verdict = iota // the password has not had its turn
	Wrong
	Right
)

// Guard holds the password. It may be used from any goroutine.
type Guard struct {
	digest atomic.Pointer[[sha256.Size]byte] // nil: there is no password
	turns  fair.Queue

	mu       sync.Mutex // guards the following
	networks map[netip.Prefix]*network
	rejected map[guess]bool                // since the password was set
	waiting  map[*guess]context.CancelFunc // ends the wait for a turn
	lastID   int64
	swept    time.Time
}

type network struct {
	id          int64
	seen, wrong time.Time // its last password, and its last wrong one
}

// guess is a password that a network has sent. Each network has its own, or a guesser could search at full speed
// for the old passwords and typing errors of others.
type guess struct {
	from   netip.Prefix
	digest [sha256.Size]byte
}

// New returns a guard without a password.
func New() *Guard {
	return &Guard{turns: fair.Queue{Turns: 1}, networks: map[netip.Prefix]*network{}, rejected: map[guess]bool{}, waiting: map[*guess]context.CancelFunc{}}
}

// Set changes the password. An empty one means that there is none.
func (g *Guard) Set(password string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.Compare([]byte(password)) == Right {
		return
	}
	clear(g.rejected)
	if password == "" {
		g.digest.Store(nil)
		return
	}
	g.digest.Store(new(sha256.Sum256([]byte(password))))
}

// IsSet reports whether there is a password.
func (g *Guard) IsSet() bool { return g.digest.Load() != nil }

// Compare checks a password at once. It compares digests, so its time reveals neither bytes nor length.
func (g *Guard) Compare(password []byte) Verdict {
	want, got := g.digest.Load(), sha256.Sum256(password)
	if want != nil && subtle.ConstantTimeCompare(want[:], got[:]) == 1 {
		return Right
	}
	return Wrong
}

// Try checks a password, unless its network has to take turns. It never waits.
func (g *Guard) Try(from netip.Prefix, password []byte) Verdict {
	sent := guess{from, sha256.Sum256(password)}
	g.mu.Lock() // until the verdict is noted, so that parallel connections get one free guess together
	defer g.mu.Unlock()
	if g.rejected[sent] {
		return Wrong
	}
	n := g.find(from)
	if n.id == 0 || time.Since(n.wrong) < memory {
		return Unchecked
	}
	return g.check(n, sent, password)
}

// Await checks a password in its turn, unless ctx ends before that. Networks get turns in rotation. Connections
// that have been wrong before count as a network of their own, so they delay no new connection from their address.
// The wait ends as soon as the same password from that network has proved wrong.
func (g *Guard) Await(ctx context.Context, from netip.Prefix, wasWrong bool, password []byte) Verdict {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sent := guess{from, sha256.Sum256(password)}
	g.mu.Lock()
	n := g.find(from)
	if g.waiting[&sent] = cancel; g.rejected[sent] {
		cancel()
	}
	g.mu.Unlock()
	client := n.id
	if wasWrong {
		client = -client
	}
	end := g.turns.Take(fair.ForClient(ctx, client), pause)
	if end != nil {
		defer end()
	}
	g.mu.Lock()
	delete(g.waiting, &sent)
	isRepeat, verdict := g.rejected[sent], Unchecked
	if end != nil && !isRepeat {
		verdict = g.check(n, sent, password)
	}
	g.mu.Unlock()
	if isRepeat {
		return Wrong
	}
	if verdict == Wrong {
		time.Sleep(pause) // also if the client has left
	}
	return verdict
}

// check compares a password and notes a wrong one. The caller has the lock.
func (g *Guard) check(n *network, sent guess, password []byte) Verdict {
	if g.Compare(password) == Right {
		return Right
	}
	if len(g.rejected) == maxRejected {
		clear(g.rejected) // a password that is still in use costs one more turn
	}
	n.wrong, g.rejected[sent] = time.Now(), true
	for other, cancel := range g.waiting {
		if *other == sent {
			cancel()
		}
	}
	return Wrong
}

// find returns what is known of a network. Its id is 0 if there is no room for it. The caller has the lock.
func (g *Guard) find(from netip.Prefix) *network {
	now := time.Now()
	if now.Sub(g.swept) >= memory {
		g.swept = now
		maps.DeleteFunc(g.networks, func(_ netip.Prefix, n *network) bool {
			return now.Sub(n.seen) >= memory && now.Sub(n.wrong) >= memory
		})
	}
	n := g.networks[from]
	if n == nil {
		if n = new(network); len(g.networks) < maxNetworks {
			g.lastID++
			n.id, g.networks[from] = g.lastID, n
		}
	}
	n.seen = now
	return n
}
