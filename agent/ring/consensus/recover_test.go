package consensus

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/rondel-project/rondel/agent/ring"
)

// Two of three voters are lost. The third one continues alone, also after a restart, and
// others can join it, whatever part of the old log they have.
func TestRecover(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		on := func(i int) string { return filepath.Join(dir, fmt.Sprint(i)) }
		f := newFleet(t)
		for i := range 3 {
			f.start(i, fmt.Sprint("a", i), on(i))
		}
		f.bootstrap(3)
		f.await(f.change(7).Epoch)
		f.kill(1)
		f.kill(2)

		last := f.nodes[0]
		led := make(chan Term, 8)
		ctx, cancel := context.WithCancel(t.Context())
		leading := make(chan error, 1)
		go func() {
			leading <- last.Lead(ctx, func(ctx context.Context, term Term) error { led <- term; <-ctx.Done(); return nil })
		}()
		made, err := last.Table().Recover([16]byte{9}, nil, ring.Epoch(last.LastIndex()))
		if err != nil {
			t.Fatal(err)
		}
		if err := last.Recover(t.Context(), Recovery{Table: made, Term: 50, Voter: Server{ID: last.id, Addr: last.addr}}); err != nil {
			t.Fatal(err)
		}
		for term := range led { // it may have been the leader before
			if term.Number > 50 {
				break
			}
		}
		if now := f.change(8); now.Cluster != [16]byte{9} || now.Epoch <= made.Epoch {
			t.Errorf("the table after the recovery: cluster %x, epoch %d after %d", now.Cluster, now.Epoch, made.Epoch)
		}
		cancel()
		if err := <-leading; err != nil {
			t.Error(err)
		}

		f.kill(0)
		f.start(0, "a0", on(0))
		f.start(1, "a1", on(1)) // like a survivor that was no voter: the new leader replaces its log
		f.start(3, "a3", on(3))
		for _, i := range []int{1, 3} {
			f.byLeader("add a server", func(l *server) error { return l.AddNonvoter(t.Context(), f.nodes[i].id, f.nodes[i].addr) })
		}
		f.await(f.change(9).Epoch)
		f.stopAll()
	})
}
