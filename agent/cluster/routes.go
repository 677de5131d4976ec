package cluster

import (
	"errors"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

const (
	// relayAfter is how long a member gets nothing directly from the leader until it
	// asks through another one: two Renews, well within a lease.
	relayAfter = 650 * time.Millisecond
	// routeFor is how long the leader answers by the route of a member's last request.
	routeFor = 2 * time.Second
)

// leaderRoutes chooses how an agent and the leader reach each other: directly, or
// through one other member where the link between them is broken (rule N2). A link that
// is broken in one direction is taken for broken in both, since no new connection comes
// about.
type leaderRoutes struct {
	mu sync.Mutex // guards all below

	leader  member.ID
	direct  time.Time // when the leader last answered directly
	granted time.Time // when it last answered at all
	via     member.ID // the member that relays
	turn    int
	relayed bool // the last Renew went through another member

	routes map[member.ID]hop // of members, while this agent leads
}

type hop struct {
	via member.ID
	at  time.Time
}

// toLeader returns whether a message to the leader is sent directly, and the member
// that relays it as well or instead, "" for none. Renews alternate between both routes,
// so that the answer shows which one works.
func (r *leaderRoutes) toLeader(now time.Time, leader member.ID, renew bool, others []member.ID) (directly bool, via member.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leader != leader {
		r.leader, r.direct, r.granted, r.relayed = leader, now, now, false
	}
	if now.Sub(r.direct) < relayAfter || len(others) == 0 {
		return true, ""
	}
	if renew {
		if r.relayed = !r.relayed; !r.relayed {
			return true, ""
		}
		if now.Sub(r.granted) >= relayAfter {
			r.turn++ // the last one does not reach it either
			r.via = others[r.turn%len(others)]
		}
	}
	return !renew, r.via
}

// recordGrant records that the leader has granted a lease.
func (r *leaderRoutes) recordGrant(now time.Time, directly bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.granted = now
	if directly {
		r.direct = now
	}
}

// recordRequest records the route of a member's request to the leader; "" is directly.
func (r *leaderRoutes) recordRequest(now time.Time, from, via member.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if via == "" {
		delete(r.routes, from)
		return
	}
	if r.routes == nil {
		r.routes = map[member.ID]hop{}
	}
	r.routes[from] = hop{via, now}
}

// toMember returns the member that relays an answer; "" is directly.
func (r *leaderRoutes) toMember(now time.Time, to member.ID) member.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, ok := r.routes[to]
	if ok && now.Sub(last.at) > routeFor {
		delete(r.routes, to)
		return ""
	}
	return last.via
}

// errRelayed means that a relayed message is not one.
var errRelayed = errors.New("malformed relayed message")

const relayVersion = 1

// appendRelayed appends a control message with its sender and its receiver.
func appendRelayed(b []byte, from, to member.ID, payload []byte) []byte {
	f, t := from.Bytes(), to.Bytes()
	b = append(append(append(b, relayVersion), f[:]...), t[:]...)
	return append(b, payload...)
}

// decodeRelayed is the inverse; payload shares memory with b.
func decodeRelayed(b []byte) (from, to member.ID, payload []byte, err error) {
	if len(b) < 1+16+16 || b[0] != relayVersion {
		return "", "", nil, errRelayed
	}
	return member.IDFromBytes([16]byte(b[1:17])), member.IDFromBytes([16]byte(b[17:33])), b[33:], nil
}
