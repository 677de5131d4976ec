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
	resolveEvery = 2 * time.Second  // Go's resolver does not tell how long an answer is valid
	resolveTime  = 15 * time.Second // lets it try a second name server
	briefTime    = time.Second      // for what delays a registration, or the use of an answer
	keepUnused   = time.Minute      // the addresses of a name that a registration or deployment is about to use

	maxAddresses = 256 // of one name
	maxLookups   = 32  // at a time; each takes file descriptors
)

var errNoAddress = errors.New("it has no address that an instance can listen on")

// lookups is the state of the host names that are looked up.
type lookups struct {
	mu    sync.Mutex // guards hosts and its values
	hosts map[catalog.Host]*lookup
	slots chan struct{} // has an element for each lookup of resolveAll that is running
}

type lookup struct {
	used    time.Time
	running bool
	problem string // why the instances may differ from what DNS has; empty: they do not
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
	s.resolveNew(context.Background(), briefTime, s.Next(regs, nil)...)
	return s.Local.SetConfigured(regs)
}

// resolveNew looks up the host names that resolveAll does not follow yet. Otherwise the first clients would be bound
// to the name, and all end up at one address.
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
	var running sync.WaitGroup
	s.startLookups(ctx, hosts, &running)
	running.Wait()
}

// resolveAll follows the host names of the instances until ctx ends.
func (s *Services) resolveAll(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(beat.Next(resolveEvery)):
		}
		s.startLookups(ctx, s.Hosts(), &running)
		s.forgetUnused()
	}
}

// startLookups starts a lookup for each host name that has none running, so a slow name does not delay the others.
func (s *Services) startLookups(ctx context.Context, hosts map[catalog.Host]bool, running *sync.WaitGroup) {
	s.lookups.mu.Lock()
	defer s.lookups.mu.Unlock()
	for h := range hosts {
		l := s.lookups.useLocked(h)
		if l.running {
			continue
		}
		l.running = true
		running.Go(func() {
			problem := s.resolve(ctx, h)
			s.lookups.mu.Lock()
			defer s.lookups.mu.Unlock()
			if problem != "" && l.problem == "" && !errors.Is(ctx.Err(), context.Canceled) {
				s.log.Warn("the instances of a host name do not follow DNS", "name", h.Name, "reason", problem)
			}
			l.running, l.problem = false, problem
		})
	}
}

func (s *Services) forgetUnused() {
	s.lookups.mu.Lock()
	defer s.lookups.mu.Unlock()
	used := s.Hosts()
	for h, l := range s.lookups.hosts {
		if !used[h] && !l.running && time.Since(l.used) > keepUnused {
			delete(s.lookups.hosts, h)
			s.SetAddresses(h, nil)
		}
	}
}

// resolve updates the addresses of a host name. It says why they may differ from what DNS has, or returns "".
func (s *Services) resolve(ctx context.Context, h catalog.Host) (problem string) {
	select {
	case s.lookups.slots <- struct{}{}:
		defer func() { <-s.lookups.slots }()
	case <-ctx.Done():
		return "the name has not been looked up yet"
	}
	before := s.Addresses(h)
	found, err := s.lookUp(ctx, h, len(before) > 0 && before[0].Is6())
	if err != nil {
		return "the lookup has failed: " + err.Error()
	}
	// Addresses keep their place, whatever the order of the answer, and a limit drops only new ones.
	next := slices.DeleteFunc(slices.Clone(before), func(ip netip.Addr) bool { return !slices.Contains(found, ip) })
	for _, ip := range found {
		if !slices.Contains(next, ip) {
			if len(next) == maxAddresses {
				problem = fmt.Sprintf("the name has more than %d addresses, and the others are left out", maxAddresses)
				break
			}
			next = append(next, ip)
		}
	}
	if !slices.Equal(before, next) {
		s.log.Info("addresses of a host name", "name", h.Name, "addresses", next)
		s.SetAddresses(h, next)
	}
	return problem
}

// lookUp returns the IPv4 addresses of a host name. It returns those of IPv6 if there are none, or if only they accept
// connections. The families are asked for separately, or one's failure would look like an answer without it.
func (s *Services) lookUp(ctx context.Context, h catalog.Host, uses6 bool) ([]netip.Addr, error) {
	v4, err := lookUpFamily(ctx, "ip4", h.Name, resolveTime)
	switch {
	case isAbsent(err):
		return lookUpFamily(ctx, "ip6", h.Name, resolveTime)
	case err != nil:
		return nil, err
	}
	v6, err := lookUpFamily(ctx, "ip6", h.Name, briefTime)
	switch {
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
