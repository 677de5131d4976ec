package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"pgregory.net/rapid"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/internal/logtest"
)

func TestPick(t *testing.T) {
	t.Parallel()
	at := func(i, expect int) BootstrapPeer { return BootstrapPeer{ID: idOf(i), Addr: "a", Expect: expect} }
	for name, c := range map[string]struct {
		self BootstrapPeer
		seen []BootstrapPeer
		want []member.ID
	}{
		"alone":                  {at(0, 1), nil, []member.ID{idOf(0)}},
		"waits to be taken in":   {at(0, 0), []BootstrapPeer{at(1, 1)}, nil},
		"too few":                {at(0, 3), []BootstrapPeer{at(0, 3), at(1, 3)}, nil},
		"enough":                 {at(2, 3), []BootstrapPeer{at(1, 3), at(0, 3)}, []member.ID{idOf(0), idOf(1), idOf(2)}},
		"others only join":       {at(2, 2), []BootstrapPeer{at(1, 0), at(0, 2)}, []member.ID{idOf(0), idOf(2)}},
		"more than expected":     {at(3, 2), []BootstrapPeer{at(0, 2), at(1, 2), at(3, 2)}, []member.ID{idOf(0), idOf(1)}},
		"different numbers":      {at(0, 2), []BootstrapPeer{at(1, 3)}, nil},
		"waits beside a cluster": {at(0, 0), []BootstrapPeer{{ID: idOf(1), Cluster: [16]byte{1}}}, nil},
		"somebody has a cluster": {at(0, 1), []BootstrapPeer{{ID: idOf(1), Cluster: [16]byte{1}}}, nil},
		"seen twice counts once": {at(0, 2), []BootstrapPeer{at(0, 2), at(0, 2)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			list, reason := pick(c.self, c.seen)
			if !slices.Equal(peerIDs(list), c.want) || (reason == "") != (len(c.want) > 0) {
				t.Errorf("got %v, %q", peerIDs(list), reason)
			}
		})
	}
}

// Whatever each member sees, members that form a cluster form the same one, or two without
// a common member.
func TestAgreed_oneList(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 6).Draw(t, "members")
		expect := rapid.IntRange(1, n).Draw(t, "expect")
		all := make([]BootstrapPeer, n)
		lists := make([][]BootstrapPeer, n)
		for i := range all {
			all[i] = BootstrapPeer{ID: idOf(i), Expect: expect}
		}
		for i := range all {
			var seen []BootstrapPeer
			for _, s := range all {
				if rapid.IntRange(0, 3).Draw(t, "sees") > 0 {
					seen = append(seen, s)
				}
			}
			lists[i], _ = pick(all[i], seen)
		}
		var made [][]member.ID
		for i, list := range lists {
			if list == nil {
				continue
			}
			responses := make(map[member.ID]BootstrapState)
			for j := range all {
				if j != i {
					responses[all[j].ID] = BootstrapState{Expect: expect, List: peerIDs(lists[j])}
				}
			}
			if mayCreate(all[i].ID, list, responses) == "" {
				made = append(made, peerIDs(list))
			}
		}
		for _, a := range made {
			for _, b := range made {
				common := slices.ContainsFunc(a, func(x member.ID) bool { return slices.Contains(b, x) })
				if common && !slices.Equal(a, b) {
					t.Fatalf("clusters %v and %v", a, b)
				}
			}
		}
	})
}

// bootstrapTest has members that form a cluster, all with bootstrap_expect = 3.
type bootstrapTest struct {
	*fleet
	sees func(i, j int) bool // whether member i currently sees member j
	ctx  context.Context
	wg   sync.WaitGroup

	mu    sync.Mutex // guards here and boots
	here  []BootstrapPeer
	boots map[member.ID]*Bootstrap
}

func (m *bootstrapTest) add(i int) {
	s := m.start(i, fmt.Sprint("a", i), "")
	self := BootstrapPeer{ID: s.id, Addr: s.addr, Expect: 3}
	b := NewBootstrap(BootstrapConfig{
		Node: s.Node, Self: self,
		View: func() (out []BootstrapPeer) {
			m.mu.Lock()
			defer m.mu.Unlock()
			for j, s := range m.here {
				if m.sees(i, j) {
					out = append(out, s)
				}
			}
			return out
		},
		Ask: func(_ context.Context, o BootstrapPeer) (BootstrapState, error) {
			time.Sleep(time.Millisecond)
			m.mu.Lock()
			b := m.boots[o.ID]
			m.mu.Unlock()
			return b.State(), nil
		},
	})
	m.mu.Lock()
	m.here, m.boots[s.id] = append(m.here, self), b
	m.mu.Unlock()
	m.wg.Go(func() {
		if err := b.Run(m.ctx); err != nil {
			m.t.Error(err)
		}
	})
}

// inMeeting runs a test with an empty bootstrapTest in fake time.
func inMeeting(t *testing.T, sees func(i, j int) bool, do func(*bootstrapTest)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		m := &bootstrapTest{fleet: newFleet(t), sees: sees, ctx: ctx, boots: make(map[member.ID]*Bootstrap)}
		defer m.stopAll()
		defer m.wg.Wait()
		defer cancel()
		do(m)
	})
}

// Three members start at different moments, and a fourth when the cluster exists. It must
// not form another one.
func TestBootstrap_threeAndOneMore(t *testing.T) {
	t.Parallel()
	inMeeting(t, func(int, int) bool { return true }, func(m *bootstrapTest) {
		for i := range 4 {
			time.Sleep(time.Duration(i) * 700 * time.Millisecond)
			if i == 3 {
				m.leader()
			}
			m.add(i)
		}
		l := m.leader()
		time.Sleep(20 * time.Second)
		list, _, _, err := l.Servers(m.ctx)
		if err != nil || len(list) != 3 {
			t.Errorf("servers %v, error %v", list, err)
		}
		if m.nodes[3].HasState() {
			t.Error("the latecomer has a cluster of its own")
		}
	})
}

// Twelve members start at once, and discover each other one by one in different orders.
// Earlier plans must not block them, nor lead to two clusters.
func TestBootstrap_manyAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		start, r := time.Time{}, rand.New(rand.NewPCG(seed, 0))
		var met [12][12]time.Duration
		for i := range met {
			for j := range i {
				met[i][j] = time.Duration(r.Int64N(int64(time.Second)))
				met[j][i] = met[i][j]
			}
		}
		inMeeting(t, func(i, j int) bool { return time.Since(start) >= met[i][j] }, func(m *bootstrapTest) {
			start = time.Now()
			for i := range met {
				m.add(i)
			}
			l := m.leader()
			if took := time.Since(start); took > 3*time.Second {
				t.Errorf("seed %d: a leader after %v", seed, took)
			}
			time.Sleep(5 * time.Second)
			list, _, _, err := l.Servers(m.ctx)
			with := 0
			for _, n := range m.nodes {
				if n.HasState() {
					with++
				}
			}
			if err != nil || len(list) != 3 || with != 3 {
				t.Errorf("seed %d: servers %v, error %v, %d members with state", seed, list, err, with)
			}
		})
	}
}

// A member that joins reports that it has found the cluster. It does not report that a cluster is missing.
func TestBootstrap_logsThatItHasFoundACluster(t *testing.T) {
	t.Parallel()
	for _, expect := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			f := newFleet(t)
			defer f.stopAll()
			f.start(0, "a0", "")
			f.bootstrap(1)
			l, s := f.leader(), f.start(1, "a1", "")
			var log logtest.Buffer
			b := NewBootstrap(BootstrapConfig{
				Node: s.Node, Self: BootstrapPeer{ID: s.id, Addr: s.addr, Expect: expect},
				Log: hclog.New(&hclog.LoggerOptions{Output: &log}),
				View: func() []BootstrapPeer {
					return []BootstrapPeer{{ID: l.id, Addr: l.addr, Expect: 1, Cluster: [16]byte{1}}}
				},
			})
			ended := make(chan error, 1)
			go func() { ended <- b.Run(t.Context()) }()
			time.Sleep(3 * DefaultTimings().Commit)
			if text := log.String(); strings.Count(text, "found a cluster") != 1 || strings.Contains(text, "no cluster") {
				t.Errorf("it says:\n%s", text)
			}
			if err := l.AddNonvoter(t.Context(), s.id, s.addr); err != nil {
				t.Fatal(err)
			}
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRaftLog_oneMessageAboutEachServer(t *testing.T) {
	t.Parallel()
	var out logtest.Buffer
	log := newRaftLog(hclog.New(&hclog.LoggerOptions{Output: &out}))
	for i := range 150 {
		log.Error("failed to heartbeat to", "peer", "a", "error", i)
		log.Named("net").Error("failed to heartbeat to", "peer", "b", "error", i)
		log.Warn("no known peers, aborting election")
	}
	if n := strings.Count(out.String(), "\n"); n != 2 {
		t.Errorf("%d lines:\n%s", n, out.String())
	}
}

func FuzzDecodeSnapshot(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{snapshotVersion, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		if table, err := decodeSnapshot(b); err == nil && table == nil {
			t.Fatal("neither table nor error")
		}
	})
}
