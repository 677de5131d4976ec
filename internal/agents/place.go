package agents

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"time"
)

// Place is where an agent listens, and an application beside it.
type Place struct {
	Addr  string
	ports ports
}

// ports are those of the HTTP API, gossip, RPC, the proxy, Redis and the application.
type ports [6]int

var defaultPorts = ports{8700, 8701, 8702, 8780, 8703, 8080}

func (p Place) at(i int) string { return fmt.Sprintf("%s:%d", p.Addr, p.ports[i]) }

// HTTP returns host:port of the HTTP API.
func (p Place) HTTP() string { return p.at(0) }

// Gossip returns host:port of gossip.
func (p Place) Gossip() string { return p.at(1) }

// Proxy returns host:port of the proxy.
func (p Place) Proxy() string { return p.at(3) }

// Redis returns host:port of the Redis protocol.
func (p Place) Redis() string { return p.at(4) }

// App returns host:port for an application.
func (p Place) App() string { return p.at(5) }

// Flags returns the agent's options for the place.
func (p Place) Flags() []string { return p.flags(len(portNames)) }

// portNames are the agent's ports as its flags name them. Every agent needs the first three.
var portNames = []string{"http", "gossip", "rpc", "proxy", "redis"}

// flags returns the options for the address and the first n ports.
func (p Place) flags(n int) []string {
	flags := []string{"-bind=" + p.Addr, "-client=" + p.Addr}
	for i, name := range portNames[:n] {
		flags = append(flags, fmt.Sprintf("-%s-port=%d", name, p.ports[i]))
	}
	return flags
}

// DefaultPlaces returns n places with Rondel's default ports, at 127.0.0.11 and the addresses
// after it. It fails if one is in use.
func DefaultPlaces(n int) ([]Place, error) {
	places := placesIn("127.0.0", defaultPorts, n)
	return places, checkFree(places)
}

// FreePlaces returns n places that are not in use, each with its own address, or all at
// 127.0.0.1 if the system has no other loopback address. The ports are not Rondel's defaults,
// which another agent may have open on all addresses.
func FreePlaces(n int) ([]Place, error) {
	places, err := choose(func() []Place {
		// Addresses that begin with 127.0 are for programs that people start.
		return placesIn(fmt.Sprintf("127.%d.%d", 1+rand.IntN(254), 1+rand.IntN(254)), consecutive(randomPort()), n)
	})
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return SharedPlaces(n)
	}
	return places, err
}

// SharedPlaces returns n places at 127.0.0.1 that are not in use.
func SharedPlaces(n int) ([]Place, error) {
	return choose(func() (places []Place) {
		first := randomPort()
		for i := range n {
			places = append(places, Place{"127.0.0.1", consecutive(first + i*len(ports{}))})
		}
		return places
	})
}

// FreePort returns a port of 127.0.0.1 that is not in use.
func FreePort() (int, error) {
	places, err := SharedPlaces(1)
	if err != nil {
		return 0, err
	}
	return places[0].ports[0], nil
}

// FreeAddrs returns n addresses of 127.0.0.1, as host:port, that are not in use.
func FreeAddrs(n int) (addrs []string, err error) {
	places, err := SharedPlaces(n)
	for _, p := range places {
		addrs = append(addrs, p.HTTP())
	}
	return addrs, err
}

// placesIn returns places with the same ports at consecutive addresses of a network.
func placesIn(network string, at ports, n int) (places []Place) {
	for i := range n {
		places = append(places, Place{fmt.Sprintf("%s.%d", network, 11+i), at})
	}
	return places
}

// choose returns the first places of several attempts that are free.
func choose(next func() []Place) ([]Place, error) {
	var err error
	for range 50 {
		places := next()
		if err = reserve(places); err != nil {
			continue
		}
		if err = checkFree(places); err == nil {
			return places, nil
		}
	}
	return nil, fmt.Errorf("no free loopback addresses: %w", err)
}

// reserve keeps all processes from choosing the places again until their programs have had time to listen.
// It occupies a UDP port that those do not use.
func reserve(places []Place) error {
	for _, p := range places {
		c, err := net.ListenPacket("udp", p.App())
		if err != nil {
			return err
		}
		time.AfterFunc(time.Minute, func() { _ = c.Close() })
	}
	return nil
}

// randomPort returns a port below those that systems give to outgoing connections.
func randomPort() int { return 10000 + len(ports{})*rand.IntN(3700) }

func consecutive(first int) (out ports) {
	for i := range out {
		out[i] = first + i
	}
	return out
}

func checkFree(places []Place) error {
	return WithoutForks(func() error {
		for _, p := range places {
			for i := range p.ports {
				l, err := net.Listen("tcp", p.at(i))
				if err != nil {
					return err
				}
				if err := l.Close(); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// WithoutForks calls f while no process is being started. Until a new process runs its
// program, it has all files of this one open: a listener that is closed in that time goes
// on accepting connections.
func WithoutForks(f func() error) error {
	// At its first use of a process, package os tests the kernel with a fork that ignores the lock.
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release() // it fails only on Windows, which has no forks
	}
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return f()
}
