package sessions

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"

	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/ring"
)

// CountFlushed counts a key that a flush at this agent is about to delete.
func (s *Sessions) CountFlushed() { s.flushed.Add(1) }

// ownDrops is this member's part of Drops. It names the run, because a restart resets the counts.
func (s *Sessions) ownDrops() string {
	return fmt.Sprintf("%x %d %d", s.Dir.Boot[:], s.flushed.Load(), s.Figures().Evicted)
}

// Drops asks all members, and returns a text that changes whenever one may have flushed or evicted a
// session. So it also changes when a member joins, fails or restarts.
func (s *Sessions) Drops(ctx context.Context) string {
	var others []rpc.Target
	t := s.View().Table
	for i := range t.Members {
		if m := &t.Members[i]; m.ID != s.Dir.ID && m.State != ring.Down {
			others = append(others, rpc.Target{Name: m.Name, Addr: m.Addr})
		}
	}
	all := s.ownDrops()
	for _, r := range rpc.AskAll[string](ctx, s.Transport, others, rpc.Drops, rpc.None{}) {
		if r.Err != nil { // a member that is silent may have dropped anything
			return rand.Text()
		}
		all += " " + r.Value
	}
	sum := sha256.Sum256([]byte(all))
	return fmt.Sprintf("%X", sum[:13])
}
