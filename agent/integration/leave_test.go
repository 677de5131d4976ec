package agent_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/lifecycle"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// A request at an agent that leaves keeps its session until it ends: the table contains the
// agent until then, so the other members respond to it. The same holds for a request that
// another agent has sent to an instance of an agent that stops.
func TestLeave_requestsUnderWayKeepTheirSessions(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 3)
	a, other, last := s.agents[0], s.agents[1], s.agents[2]
	cookie, finish := s.later(t, a, s.shops[0])
	left := make(chan error, 1)
	go func() { left <- a.Lifecycle.Leave(t.Context(), false) }()
	ended := make(chan struct{})
	go func() {
		a.Lifecycle.Await(t.Context(), lifecycle.Stopped)
		close(ended)
	}()
	s.await(t, "everything is handed over", func() bool { return !isNeeded(other.Sessions.View().Table, a.Cluster.Self) })
	select {
	case err := <-left:
		t.Errorf("it has left while a request was under way: %v", err)
	case <-ended:
		t.Error("it has ended while a request was under way")
	default:
	}
	finish()
	if err := <-left; err != nil {
		t.Error(err)
	}
	<-ended
	s.await(t, "the others know", func() bool { return other.Sessions.View().Table.ByID(a.Cluster.Self) == nil })
	if r, _ := s.ask(t, other, "/get", cookie); r.status != 200 || !strings.Contains(r.body, `"cart":"book"`) {
		t.Errorf("what it wrote last: %d %s", r.status, r.body)
	}

	_, finish = s.later(t, last, s.shops[1])
	waits := make(chan struct{})
	other.Log.RegisterSink(&onMessage{"waiting for requests", sync.OnceFunc(func() { close(waits) })})
	stopped := make(chan error, 1)
	go func() { stopped <- other.Close(t.Context()) }()
	select {
	case <-waits:
	case err := <-stopped:
		t.Fatalf("it has stopped while a request was under way: %v", err)
	}
	finish()
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

// onMessage calls a function for each message that begins with a text.
type onMessage struct {
	begin string
	do    func()
}

// Accept implements hclog.SinkAdapter.
func (m *onMessage) Accept(_ string, _ hclog.Level, text string, _ ...any) {
	if strings.HasPrefix(text, m.begin) {
		m.do()
	}
}

// later starts a client's request at a shop, through an agent. The request ends when finish
// is called, which checks that it could write to its session.
func (s *site) later(t *testing.T, by *agenttest.Local, sh *shop) (cookie string, finish func()) {
	t.Helper()
	cookie = s.at(t, by, sh)
	var r reply
	var asking sync.WaitGroup
	asking.Go(func() { r, _ = s.ask(t, by, "/later?book", cookie) })
	release := sync.OnceFunc(func() { close(sh.hold); asking.Wait() })
	t.Cleanup(release)
	<-sh.held
	return cookie, func() {
		t.Helper()
		if release(); r.status != 200 || r.shop != sh.name {
			t.Errorf("the request that was under way: %d of %s: %s", r.status, r.shop, r.body)
		}
	}
}

// isNeeded reports whether a member is owner, copy or home of slots.
func isNeeded(t *ring.Table, id member.ID) bool {
	m := t.ByID(id)
	return m != nil && slices.ContainsFunc(t.Slots[:], func(s ring.SlotState) bool {
		return s.Owner == m.Num || s.Home == m.Num || s.InSyncHas(m.Incarnation())
	})
}
