package wan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/internal/lan"
)

// Network is a switch between machines. Each machine is a network namespace with one
// TUN device; a further device can be this process's own, for clients. This process forwards
// the packets between them, or drops them.
type Network struct {
	Hosts []*lan.Host

	devs []*os.File
	work sync.WaitGroup

	mu    sync.RWMutex
	links map[[2]int]Link
}

// Link describes one direction between two machines; the zero value forwards packets
// at once.
type Link struct {
	Cut     bool
	Delay   time.Duration
	Loss    float64
	Largest int // larger packets are lost; 0: none is too large
	Shaper  *Shaper
	Bytes   *atomic.Int64 // if set, counts the bytes that the link forwards, with IP headers
}

// Shaper limits the rate of the links that share it.
type Shaper struct {
	BitsPerSecond int

	mu   sync.Mutex
	busy time.Time // until when its queue is being sent
}

// wait returns how long a packet waits. It reports false if the queue is full.
func (s *Shaper) wait(size int) (time.Duration, bool) {
	if s == nil {
		return 0, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	wait := max(time.Until(s.busy), 0) + time.Duration(8*size)*time.Second/time.Duration(s.BitsPerSecond)
	if wait > time.Second/2 {
		return 0, false
	}
	s.busy = time.Now().Add(wait)
	return wait, true
}

// networks counts those that this process has made.
var networks atomic.Int32

// Address returns the address of a namespace.
func Address(i int) string { return fmt.Sprintf("10.99.0.%d", i+1) }

// New creates n namespaces for agents, and if wanted a device for clients. Only one network can have that.
func New(n int, withClients bool) (_ *Network, err error) {
	devices := n
	if withClients {
		if err := checkAddressesFree(); err != nil {
			return nil, err
		}
		devices++
	}
	w, id := &Network{links: map[[2]int]Link{}}, fmt.Sprint(os.Getpid()%100000, "-", networks.Add(1))
	defer func() {
		if err != nil {
			_ = w.Close() // the first error is the cause
		}
	}()
	for i := range devices {
		dev := fmt.Sprintf("ch%s-%d", id, i)
		f, err := openTUN(dev)
		if err != nil {
			return nil, fmt.Errorf("open a TUN device: %w", err)
		}
		w.devs = append(w.devs, f)
		var at []string
		if i < n {
			name := fmt.Sprintf("rondel-%s-%d", id, i)
			if err := ip("netns", "add", name); err != nil {
				return nil, err
			}
			w.Hosts = append(w.Hosts, &lan.Host{Namespace: name, Addr: Address(i)})
			if err := ip("link", "set", "dev", dev, "netns", name); err != nil {
				return nil, err
			}
			at = []string{"-n", name}
		}
		for _, args := range [][]string{
			{"addr", "add", Address(i) + "/24", "dev", dev},
			{"link", "set", "dev", dev, "up", "mtu", "1400"},
			{"link", "set", "dev", "lo", "up"},
		} {
			if err := ip(append(at, args...)...); err != nil {
				return nil, err
			}
		}
	}
	for i := range w.devs {
		w.work.Go(func() { w.forward(i) })
	}
	return w, nil
}

// checkAddressesFree fails if this machine has an address in the agents' network. Clients would reach other agents.
func checkAddressesFree() error {
	addrs, err := net.InterfaceAddrs()
	for _, a := range addrs {
		if strings.HasPrefix(a.String(), strings.TrimSuffix(Address(0), "1")) {
			return fmt.Errorf("this machine has the address %s, perhaps from another run; `unshare -n` gives a run its own network", a)
		}
	}
	return err
}

func ip(args ...string) error {
	out, err := exec.Command("ip", args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ip %v: %w: %s", args, err, out)
	}
	return nil
}

func openTUN(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	req, err := unix.NewIfreq(name)
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, req); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// forward sends the packets of one namespace to their destinations, until its device is closed.
func (w *Network) forward(from int) {
	buf, delayed := make([]byte, 64<<10), map[int]chan<- packet{}
	defer func() {
		for _, queue := range delayed {
			close(queue)
		}
	}()
	for {
		n, err := w.devs[from].Read(buf)
		if err != nil {
			return
		}
		p := buf[:n]
		if n < 20 || p[0]>>4 != 4 || p[16] != 10 || p[17] != 99 || p[18] != 0 {
			continue
		}
		to := int(p[19]) - 1
		if to < 0 || to >= len(w.devs) || to == from {
			continue
		}
		w.mu.RLock()
		l := w.links[[2]int{from, to}]
		w.mu.RUnlock()
		if l.Cut || l.Loss > 0 && rand.Float64() < l.Loss || l.Largest > 0 && n > l.Largest {
			continue
		}
		wait, fits := l.Shaper.wait(n)
		if l.Delay += wait; !fits {
			continue
		}
		if l.Bytes != nil {
			l.Bytes.Add(int64(n))
		}
		if l.Delay == 0 {
			w.devs[to].Write(p) // if the queue is full the packet is lost, as on any network
			continue
		}
		if delayed[to] == nil {
			queue := make(chan packet, queueLength)
			delayed[to] = queue
			go deliver(queue, w.devs[to])
		}
		select {
		case delayed[to] <- packet{data: slices.Clone(p), due: time.Now().Add(l.Delay)}:
		default: // the queue is full
		}
	}
}

// Set changes the link from a to b, and from b to a unless oneWay.
func (w *Network) Set(a, b int, l Link, oneWay bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.links[[2]int{a, b}] = l
	if !oneWay {
		w.links[[2]int{b, a}] = l
	}
}

// Connects reports whether packets pass between two machines in both directions.
func (w *Network) Connects(a, b int) bool {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return !w.links[[2]int{a, b}].Cut && !w.links[[2]int{b, a}].Cut
}

// Isolate disconnects a machine: packets to it are lost, and connections are not even
// refused.
func (w *Network) Isolate(i int) {
	for k := range w.devs {
		if k != i {
			w.Set(i, k, Link{Cut: true}, false)
		}
	}
}

// Heal repairs all Links.
func (w *Network) Heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.links)
}

// Close deletes the devices and the namespaces.
func (w *Network) Close() error {
	var errs []error
	for _, f := range w.devs {
		errs = append(errs, f.Close())
	}
	w.work.Wait()
	for _, h := range w.Hosts {
		errs = append(errs, ip("netns", "del", h.Namespace))
	}
	return errors.Join(errs...)
}
