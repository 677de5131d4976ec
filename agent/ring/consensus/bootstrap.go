package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Bootstrap creates the cluster's first Raft configuration on this server. All servers
// that do so must use the same list. It returns ErrHasState if there is state already.
func (n *Node) Bootstrap(ctx context.Context, servers []Server) error {
	r := n.raft.Get()
	if r == nil {
		return ErrNotRunning
	}
	var c raft.Configuration
	for _, s := range servers {
		suffrage := raft.Nonvoter
		if s.Voter {
			suffrage = raft.Voter
		}
		c.Servers = append(c.Servers, raft.Server{
			ID: raft.ServerID(s.ID), Address: raft.ServerAddress(s.Addr), Suffrage: suffrage,
		})
	}
	err := n.await(ctx, func() raft.Future { return r.BootstrapCluster(c) })
	if errors.Is(err, raft.ErrCantBootstrap) {
		err = ErrHasState
	}
	if err != nil {
		return fmt.Errorf("bootstrap: %w", err)
	}
	return nil
}

// BootstrapPeer is a member before there is a cluster.
type BootstrapPeer struct {
	ID      member.ID
	Addr    string
	Expect  int      // its bootstrap_expect; 0: it joins a cluster that others form
	Cluster [16]byte // zeros: it has none
}

// BootstrapState is a member's response to whether it may be part of a new cluster. List has
// the members that it would form one with, and is empty where it does not know yet.
type BootstrapState struct {
	HasState bool
	Cluster  [16]byte
	Expect   int
	List     []member.ID
}

// Two of the reasons for which a member does not form a cluster.
const (
	clusterExists  = "there is a cluster already"
	anotherCreates = "another member creates the cluster"
)

// pick returns the members that form the cluster, as far as self can see: the first by id
// of those that expect the same number, as soon as there are so many. Otherwise reason says
// what is missing.
func pick(self BootstrapPeer, seen []BootstrapPeer) (list []BootstrapPeer, reason string) {
	all := map[member.ID]BootstrapPeer{self.ID: self}
	for _, s := range seen {
		if s.ID != self.ID {
			all[s.ID] = s
		}
	}
	for _, s := range all {
		if s.Cluster != [16]byte{} {
			return nil, clusterExists
		}
	}
	if self.Expect <= 0 {
		return nil, "bootstrap_expect is not set"
	}
	for id, s := range all {
		switch {
		case s.Expect == 0:
			delete(all, id)
		case s.Expect != self.Expect:
			return nil, fmt.Sprintf("members differ in bootstrap_expect: %d here, another has %d", self.Expect, s.Expect)
		}
	}
	if len(all) < self.Expect {
		return nil, "members are missing"
	}
	for _, s := range all {
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b BootstrapPeer) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	return list[:self.Expect], ""
}

// mayCreate decides from the responses of all members whether self may create the cluster:
// self is the first of the list, each of the list responds, none names another list, and
// none has state. Otherwise it returns the reason.
func mayCreate(self member.ID, list []BootstrapPeer, responses map[member.ID]BootstrapState) (reason string) {
	ids := peerIDs(list)
	if ids[0] != self {
		return anotherCreates
	}
	for _, a := range responses {
		if a.Cluster != [16]byte{} {
			return clusterExists
		}
	}
	for _, a := range responses {
		if a.HasState {
			return "a member has raft state already"
		}
	}
	for _, id := range ids[1:] {
		if _, ok := responses[id]; !ok {
			return "a member does not respond"
		}
	}
	for id, a := range responses {
		if !slices.Equal(a.List, ids) && (len(a.List) > 0 || slices.Contains(ids, id)) {
			return "members do not see the same members yet"
		}
	}
	return ""
}

func peerIDs(list []BootstrapPeer) []member.ID {
	ids := make([]member.ID, 0, len(list))
	for _, s := range list {
		ids = append(ids, s.ID)
	}
	return ids
}

// BootstrapConfig makes a Bootstrap.
type BootstrapConfig struct {
	Node *Node
	Self BootstrapPeer
	Log  hclog.Logger
	// View returns the members that gossip shows alive now.
	View func() []BootstrapPeer
	// Ask asks a member for its BootstrapState.
	Ask func(ctx context.Context, s BootstrapPeer) (BootstrapState, error)
	// Voters returns how many of so many members get a vote, the first by id;
	// the others follow without one. Nil: all vote.
	Voters func(members int) int
}

// Bootstrap forms a cluster with the other members, if there is none to join.
type Bootstrap struct {
	cfg BootstrapConfig
	log hclog.Logger

	mu        sync.Mutex      // guards the following
	announced []BootstrapPeer // the list that this member last sent to others or acted on
	since     time.Time
	creating  bool // this member writes the first configuration, or has written it
}

const (
	bootstrapEvery = 250 * time.Millisecond
	clusterEvery   = time.Second // while there is a cluster: many members never get a Raft server's state
	bootstrapAsk   = time.Second
	// keepList is how long a list is kept from which a member has vanished since it was
	// announced: that member may be creating the cluster. A list that only grows needs no
	// such wait: the first of the new list has to ask the first of the old one, which has
	// created the cluster by then, or will not.
	keepList = 10 * time.Second
)

// NewBootstrap returns a Bootstrap that has yet to Run.
func NewBootstrap(cfg BootstrapConfig) *Bootstrap {
	if cfg.Log == nil {
		cfg.Log = hclog.NewNullLogger()
	}
	return &Bootstrap{cfg: cfg, log: cfg.Log.Named("bootstrap")}
}

// State responds to another member's question.
func (b *Bootstrap) State() BootstrapState {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := BootstrapState{HasState: b.creating || b.cfg.Node.HasState(), Cluster: b.cfg.Node.Table().Cluster, Expect: b.cfg.Self.Expect}
	if list, _ := b.listLocked(); !s.HasState {
		s.List = peerIDs(list)
	}
	return s
}

// listLocked returns the members that this one would form a cluster with.
func (b *Bootstrap) listLocked() ([]BootstrapPeer, string) {
	view := b.cfg.View()
	vanished := func(s BootstrapPeer) bool {
		return s.ID != b.cfg.Self.ID && !slices.ContainsFunc(view, func(o BootstrapPeer) bool { return o.ID == s.ID })
	}
	if time.Since(b.since) < keepList && slices.ContainsFunc(b.announced, vanished) {
		return b.announced, ""
	}
	list, reason := pick(b.cfg.Self, view)
	b.announced, b.since = list, time.Now()
	return list, reason
}

// begin reports whether this member still has the list that all agreed to. From then on it
// responds to other members that it has state.
func (b *Bootstrap) begin(list []BootstrapPeer) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	now, _ := b.listLocked()
	b.creating = slices.Equal(peerIDs(now), peerIDs(list))
	return b.creating
}

// Run returns when this server has Raft state.
func (b *Bootstrap) Run(ctx context.Context) error {
	select {
	case <-b.cfg.Node.Ready():
	case <-ctx.Done():
		return nil
	}
	tick := time.NewTimer(0)
	defer tick.Stop()
	logged := ""
	for !b.cfg.Node.HasState() {
		reason, made, err := b.try(ctx)
		if made || err != nil {
			return err
		}
		if reason != logged && reason != "" {
			if reason == clusterExists {
				b.log.Info("found a cluster: its leader will add this member")
			} else {
				b.log.Info("waiting to form a cluster", "present", len(b.cfg.View()), "expected", b.cfg.Self.Expect, "reason", reason)
			}
			logged = reason
		}
		if reason == clusterExists {
			tick.Reset(beat.Next(clusterEvery))
		} else {
			tick.Reset(bootstrapEvery)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

func (b *Bootstrap) try(ctx context.Context) (reason string, made bool, err error) {
	b.mu.Lock()
	list, reason := b.listLocked()
	b.mu.Unlock()
	if reason != "" {
		return reason, false, nil
	}
	if list[0].ID != b.cfg.Self.ID {
		return anotherCreates, false, nil
	}
	peers := b.cfg.View()
	for _, s := range list {
		if !slices.ContainsFunc(peers, func(o BootstrapPeer) bool { return o.ID == s.ID }) {
			peers = append(peers, s)
		}
	}
	if reason := mayCreate(b.cfg.Self.ID, list, b.ask(ctx, peers)); reason != "" {
		return reason, false, nil
	}
	if !b.begin(list) {
		return "more members are present now", false, nil
	}
	voters := len(list)
	if b.cfg.Voters != nil {
		voters = max(1, b.cfg.Voters(len(list)))
	}
	var servers []Server
	for i, s := range list {
		servers = append(servers, Server{ID: s.ID, Addr: s.Addr, Voter: i < voters})
	}
	err = b.cfg.Node.Bootstrap(ctx, servers)
	if errors.Is(err, ErrHasState) || ctx.Err() != nil {
		return "", false, nil
	}
	if err == nil {
		b.log.Info("cluster created", "servers", len(servers))
	}
	return "", err == nil, err
}

// ask asks all other members at once, and returns the responses that come in time.
func (b *Bootstrap) ask(ctx context.Context, list []BootstrapPeer) map[member.ID]BootstrapState {
	ctx, cancel := context.WithTimeout(ctx, bootstrapAsk)
	defer cancel()
	responses := make(map[member.ID]BootstrapState)
	var mu sync.Mutex
	var g errgroup.Group
	for _, s := range list {
		if s.ID == b.cfg.Self.ID {
			continue
		}
		g.Go(func() error {
			a, err := b.cfg.Ask(ctx, s)
			if err != nil {
				b.log.Debug("member does not respond", "member", s.ID, "error", err)
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			responses[s.ID] = a
			return nil
		})
	}
	_ = g.Wait() // no function returns an error
	return responses
}
