package services

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/api"
)

const (
	resolveEvery = 2 * time.Second       // Go's resolver does not tell how long an answer is valid
	resolveEach  = 20 * time.Millisecond // with many names, a round takes this long for each
	resolveTime  = 15 * time.Second      // lets it try a second name server
	resolveWait  = time.Second / 2       // how long a start, a reload or a registration waits for a new name
	briefTime    = time.Second           // for what delays the use of an answer
	keepUnused   = time.Minute           // the addresses of a name that a registration or deployment is about to use
	keepUnseen   = time.Minute           // an address of a name whose answers have only some of them
	warnEvery    = time.Minute           // about one name

	maxAddresses = 256 // of one name
	maxLookups   = 32  // at a time; each takes file descriptors
	maxRepeats   = 8   // of a lookup that lacks a known address
)

var errNoAddress = errors.New("it has no address that an instance can listen on")

// lookups is the state of the host names that are looked up.
type lookups struct {
	ctx     context.Context // ends with resolveAll: a lookup goes on when nobody waits for it any more
	cancel  context.CancelFunc
	running sync.WaitGroup
	slots   chan struct{} // has an element for each lookup that is asking

	mu    sync.Mutex // guards hosts and its values, and adding to running
	hosts map[catalog.Host]*lookup
}

type lookup struct {
	used    time.Time
	warned  time.Time
	done    chan struct{} // closed when the running lookup ends; nil: there is none
	problem string        // why the instances may differ from what DNS has; empty: they do not

	// Only the running lookup uses these.
	name   string                   // the entry of the search list that last had addresses
	seen   map[netip.Addr]time.Time // when each address was last in an answer
	varied time.Time                // when the name last had different answers at once
}

func newLookups() *lookups {
	ctx, cancel := context.WithCancel(context.Background())
	return &lookups{ctx: ctx, cancel: cancel, slots: make(chan struct{}, maxLookups), hosts: map[catalog.Host]*lookup{}}
}

// stop ends all lookups.
func (l *lookups) stop() {
	l.mu.Lock()
	l.cancel()
	l.mu.Unlock()
	l.running.Wait()
}

func (l *lookups) useLocked(h catalog.Host) *lookup {
	if l.hosts[h] == nil {
		l.hosts[h] = &lookup{}
	}
	l.hosts[h].used = time.Now()
	return l.hosts[h]
}

// problem says why the instances of a registration may differ from what DNS has, or returns "".
func (l *lookups) problem(r api.ServiceRegistration) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h, _ := catalog.HostOf(r); l.hosts[h] != nil {
		return l.hosts[h].problem
	}
	return ""
}

// SetConfigured is that of catalog.Local, after new host names have been looked up.
func (s *Services) SetConfigured(regs []api.ServiceRegistration) error {
	s.resolveNew(context.Background(), resolveWait, s.Next(regs, nil)...)
	return s.Local.SetConfigured(regs)
}

// resolveNew looks up the host names that resolveAll does not follow yet, and waits for them up to a limit. Otherwise
// the first clients would be bound to the name, and all end up at one address.
func (s *Services) resolveNew(ctx context.Context, limit time.Duration, regs ...api.ServiceRegistration) {
	hosts, used := map[catalog.Host]bool{}, s.Hosts()
	s.lookups.mu.Lock()
	for _, r := range regs {
		if h, ok := catalog.HostOf(r); ok && (!used[h] || s.lookups.hosts[h] == nil) {
			hosts[h] = true
		}
	}
	s.lookups.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, done := range s.startLookups(hosts) {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// resolveAll follows the host names of the instances until ctx ends.
func (s *Services) resolveAll(ctx context.Context) error {
	defer s.lookups.stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(beat.Next(max(resolveEvery, time.Duration(len(s.Hosts()))*resolveEach))):
		}
		s.startLookups(s.Hosts())
		s.forgetUnused()
	}
}

// startLookups starts a lookup for each host name that has none running, so a slow name does not delay the others.
// It returns channels that are closed when the lookups of these names end.
func (s *Services) startLookups(hosts map[catalog.Host]bool) (done []chan struct{}) {
	s.lookups.mu.Lock()
	defer s.lookups.mu.Unlock()
	if s.lookups.ctx.Err() != nil {
		return nil
	}
	for h := range hosts {
		l := s.lookups.useLocked(h)
		if l.done == nil {
			l.done = make(chan struct{})
			s.lookups.running.Go(func() { s.endLookup(h, l, s.resolve(s.lookups.ctx, h, l)) })
		}
		done = append(done, l.done)
	}
	return done
}

func (s *Services) endLookup(h catalog.Host, l *lookup, problem string) {
	s.lookups.mu.Lock()
	defer s.lookups.mu.Unlock()
	if problem != "" && l.problem == "" && time.Since(l.warned) > warnEvery && s.lookups.ctx.Err() == nil {
		l.warned = time.Now()
		s.log.Warn("the lookup of a host name has a problem", "name", h.Name, "reason", problem)
	}
	close(l.done)
	l.done, l.problem = nil, problem
}

func (s *Services) forgetUnused() {
	s.lookups.mu.Lock()
	defer s.lookups.mu.Unlock()
	used := s.Hosts()
	for h, l := range s.lookups.hosts {
		if !used[h] && l.done == nil && time.Since(l.used) > keepUnused {
			delete(s.lookups.hosts, h)
			s.SetAddresses(h, nil)
		}
	}
}

// resolve updates the addresses of a host name. It says why they may differ from what DNS has, or returns "".
func (s *Services) resolve(ctx context.Context, h catalog.Host, l *lookup) (problem string) {
	select {
	case s.lookups.slots <- struct{}{}:
		defer func() { <-s.lookups.slots }()
	case <-ctx.Done():
		return "the name has not been looked up yet"
	}
	before := s.Addresses(h)
	found, err := s.search(ctx, h, l, len(before) > 0 && before[0].Is6())
	switch {
	case isAbsent(err): // another program may get the addresses
		if !s.IsMissing(h) {
			s.log.Info("a host name does not exist, so its instances get no requests", "name", h.Name)
			s.SetMissing(h)
		}
		return "the name does not exist: " + err.Error()
	case err != nil:
		return "the lookup has failed: " + err.Error()
	}
	if slices.ContainsFunc(before, func(ip netip.Addr) bool { return !slices.Contains(found, ip) }) {
		if more := otherAnswer(ctx, l.name, found); more != nil {
			found, l.varied = append(found, more...), time.Now()
		}
	}
	// Addresses keep their place, whatever the order of the answer, and a limit drops only new ones.
	next := slices.DeleteFunc(slices.Clone(before), func(ip netip.Addr) bool {
		mayBeLeftOut := ip.Is4() == found[0].Is4() && time.Since(l.varied) < keepUnseen && time.Since(l.seen[ip]) < keepUnseen
		return !mayBeLeftOut && !slices.Contains(found, ip)
	})
	for _, ip := range found {
		if !slices.Contains(next, ip) {
			if len(next) == maxAddresses {
				problem = fmt.Sprintf("the name has more than %d addresses, and the others are left out", maxAddresses)
				break
			}
			next = append(next, ip)
		}
	}
	seen := make(map[netip.Addr]time.Time, len(next))
	for _, ip := range next {
		if seen[ip] = l.seen[ip]; slices.Contains(found, ip) {
			seen[ip] = time.Now()
		}
	}
	if l.seen = seen; !slices.Equal(before, next) {
		s.log.Info("addresses of a host name", "name", h.Name, "addresses", next)
		s.SetAddresses(h, next)
	}
	return problem
}

// otherAnswer repeats a lookup, and returns the first answer that adds to the found addresses, or nil. Some name
// servers answer with only some of a name's addresses, and with others each time.
func otherAnswer(ctx context.Context, name string, found []netip.Addr) []netip.Addr {
	family := "ip4"
	if found[0].Is6() {
		family = "ip6"
	}
	for range maxRepeats {
		ips, err := lookUpFamily(ctx, family, name, briefTime)
		if err != nil {
			break
		}
		if slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !slices.Contains(found, ip) }) {
			return ips
		}
	}
	return nil
}

// lookUp returns the IPv4 addresses of one of the names from searchList. It returns those of IPv6 if there are none, or
// if only they accept connections. The families are asked for separately, or one's failure would look like an answer
// without it.
func (s *Services) lookUp(ctx context.Context, h catalog.Host, uses6 bool) ([]netip.Addr, error) {
	began := time.Now()
	v4, err4 := lookUpFamily(ctx, "ip4", h.Name, resolveTime)
	if err4 != nil && !isAbsent(err4) {
		return nil, err4
	}
	// Some name servers never answer about IPv6, so it gets little more time than IPv4 has taken.
	v6, err := lookUpFamily(ctx, "ip6", h.Name, briefTime+time.Since(began))
	switch {
	case err4 != nil && (err == nil || uses6):
		return v6, err
	case err4 != nil: // the addresses in use are gone, even if the lookup for IPv6 has failed
		return nil, err4
	case uses6 && err != nil && !isAbsent(err) && !s.accepts(ctx, v4, h.Port):
		return nil, err
	case err != nil, s.accepts(ctx, v4[:1], h.Port), s.accepts(ctx, v4[1:], h.Port):
		return v4, nil
	case s.accepts(ctx, v6, h.Port), uses6: // while nothing listens, nobody has to move
		return v6, nil
	}
	return v4, nil
}

func lookUpFamily(ctx context.Context, family, name string, limit time.Duration) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, family, name)
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	if ips = slices.DeleteFunc(ips, netip.Addr.IsUnspecified); err == nil && len(ips) == 0 {
		err = errNoAddress
	}
	return ips, err
}

// isAbsent reports whether a lookup has found out that a name has no address of a family.
func isAbsent(err error) bool {
	dnsErr, isDNS := errors.AsType[*net.DNSError](err)
	_, inHosts := errors.AsType[*net.AddrError](err) // the file has only the other family
	return isDNS && dnsErr.IsNotFound || inHosts || errors.Is(err, errNoAddress)
}

// accepts reports whether something listens at a port of one of the addresses.
func (s *Services) accepts(ctx context.Context, ips []netip.Addr, port int) bool {
	ctx, cancel := context.WithTimeout(ctx, briefTime)
	defer cancel()
	var accepted atomic.Bool
	var knocks sync.WaitGroup
	for _, ip := range ips[:min(len(ips), maxAddresses)] {
		knocks.Go(func() {
			if (endpoint.Dialer{Own: s.Own, ForCheck: true}).Knock(ctx, netip.AddrPortFrom(ip, uint16(port)).String()) == nil {
				accepted.Store(true)
				cancel()
			}
		})
	}
	knocks.Wait()
	return accepted.Load()
}
