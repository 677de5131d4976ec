package vip

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/cluster/vip/link"
	"github.com/rondel-project/rondel/agent/rpc"
)

// Link is one virtual IP at a network interface. See [link.Address].
type Link interface {
	Renew() error
	Remove() error
	Announce() error
	Probe() error
}

// Options are the options of a Manager.
type Options struct {
	// Self is the name of this member.
	Self string
	// Links are the addresses that this member may hold. Without any, it only notes the holders.
	Links map[netip.Addr]Link
	// Serving reports whether this member can serve users.
	Serving func() bool
	// Members returns the other members that are alive.
	Members func() []rpc.Target
	// Ask calls [Manager.Receive] at another member.
	Ask func(context.Context, rpc.Target, Message) (Message, error)
	Log hclog.Logger
}

// Message says whether a member holds an address. It is a heartbeat, an offer, or the reply to either.
type Message struct {
	Address netip.Addr
	Member  string
	Holds   bool
	// Offer asks the receiver to take the address over.
	Offer bool
	// Reach is the lowest number of other members that the sender has seen lately, as the holder.
	Reach int
}

// beats decides between two holders. After a partition the larger side wins, since it is likelier
// to have the users.
func (m Message) beats(other Message) bool {
	if m.Reach != other.Reach {
		return m.Reach > other.Reach
	}
	return m.Member < other.Member
}

// Manager runs the virtual IPs of one member.
type Manager struct {
	addresses map[netip.Addr]*address
	holders   *holders
}

// New returns a manager that holds no address yet.
func New(opt Options) *Manager {
	m := &Manager{addresses: map[netip.Addr]*address{}, holders: &holders{last: map[netip.Addr]heartbeat{}}}
	for ip, l := range opt.Links {
		m.addresses[ip] = &address{opt: opt, ip: ip, link: l, holders: m.holders, log: opt.Log.Named("virtual_ip").With("address", ip)}
	}
	return m
}

// Run takes and renews addresses until ctx is done, and then removes them.
func (m *Manager) Run(ctx context.Context) error {
	m.each(func(a *address) { a.run(ctx) })
	return nil
}

// Retire keeps a stopping member from taking addresses. Those that it has stay until HandOver.
func (m *Manager) Retire() {
	m.each(func(a *address) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.stopping = true
	})
}

// HandOver retires this member, and passes its addresses on. An address that no
// other member takes stays until Run returns.
func (m *Manager) HandOver(ctx context.Context) {
	m.each(func(a *address) { a.stop(ctx) })
}

func (m *Manager) each(f func(*address)) {
	var work sync.WaitGroup
	for _, a := range m.addresses {
		work.Go(func() { f(a) })
	}
	work.Wait()
}

// Receive handles a message of another member, and returns the reply.
func (m *Manager) Receive(from Message) Message {
	m.holders.note(from)
	if a := m.addresses[from.Address]; a != nil {
		return a.receive(from)
	}
	return Message{Address: from.Address}
}

// HeldBy returns the addresses that a member holds, as far as this one knows.
func (m *Manager) HeldBy(member string) (out []string) {
	m.holders.mu.Lock()
	defer m.holders.mu.Unlock()
	for ip, last := range m.holders.last {
		if last.member == member && time.Since(last.at) < link.Lifetime {
			out = append(out, ip.String())
		}
	}
	slices.Sort(out)
	return out
}

// Problems says why this member cannot take addresses that no member holds.
func (m *Manager) Problems() (out []string) {
	for _, ip := range slices.SortedFunc(maps.Keys(m.addresses), netip.Addr.Compare) {
		if problem := m.addresses[ip].problem(); problem != "" {
			out = append(out, problem)
		}
	}
	return out
}

// holders has the last heartbeat for each address in the cluster.
type holders struct {
	mu   sync.Mutex
	last map[netip.Addr]heartbeat
}

type heartbeat struct {
	member string
	at     time.Time
}

func (h *holders) note(m Message) {
	if m.Holds {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.last[m.Address] = heartbeat{m.Member, time.Now()}
	}
}

func (h *holders) isSilent(ip netip.Addr) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(h.last[ip].at) > 2*renewEvery
}
