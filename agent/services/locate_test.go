package services

import (
	"net"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
)

// In these tests a second loopback address stands for the machine's.
const loopback, machine = "127.0.0.1", "127.0.0.2"

// withoutAddress returns services with one instance that names no address.
func withoutAddress(t *testing.T, checks []api.ServiceCheck) (*Services, api.ServiceRegistration) {
	t.Helper()
	port, err := agents.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	s := newServices(t, t.Output(), config.Runtime{})
	s.fallback = machine
	r := api.ServiceRegistration{ID: "shop", Name: "shop", Port: port, Checks: checks}
	if _, err := s.Register(r); err != nil {
		t.Fatal(err)
	}
	return s, r
}

func listen(t *testing.T, address string, port int) (stop func()) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(address, strconv.Itoa(port)))
	if err != nil {
		t.Fatal(err)
	}
	stop = func() { _ = l.Close() }
	t.Cleanup(stop)
	return stop
}

func TestLocate(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		listens [][]string // the addresses that have a listener, step by step
		want    string
	}{
		"nowhere":                       {[][]string{{}}, loopback},
		"loopback":                      {[][]string{{loopback}}, loopback},
		"both":                          {[][]string{{machine, loopback}}, loopback},
		"machine":                       {[][]string{{machine}}, machine},
		"starts late and stops":         {[][]string{{}, {machine}, {}}, machine},
		"moves to loopback":             {[][]string{{machine}, {loopback}}, loopback},
		"stops beside another listener": {[][]string{{machine, loopback}, {machine}}, loopback},
	} {
		t.Run(name, func(t *testing.T) {
			s, r := withoutAddress(t, []api.ServiceCheck{})
			for _, addresses := range c.listens {
				var stops []func()
				for _, address := range addresses {
					stops = append(stops, listen(t, address, r.Port))
				}
				s.locate(t.Context(), r)
				for _, stop := range stops {
					stop()
				}
			}
			if _, err := s.Register(r); err != nil { // as a reload does
				t.Fatal(err)
			}
			shown, published := s.Services()[0].Address, s.Catalog.Snapshot().Instances("shop")[0].Address
			if shown != c.want || published != c.want {
				t.Errorf("the API shows %s and proxies use %s, want %s", shown, published, c.want)
			}
			r.Port++
			if _, err := s.Register(r); err != nil || s.Found(r) != "" {
				t.Errorf("with another port it counts as found on %q (%v)", s.Found(r), err)
			}
		})
	}
}

func TestLocate_neverFindsTheProxy(t *testing.T) {
	t.Parallel()
	s, r := withoutAddress(t, nil)
	s.Own.Set("proxy", net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(machine), uint16(r.Port))))
	listen(t, machine, r.Port)
	if s.locate(t.Context(), r); s.Found(r) != "" {
		t.Errorf("found on %s", s.Found(r))
	}
}

func TestLocate_checksFollow(t *testing.T) {
	t.Parallel()
	s, r := withoutAddress(t, nil)
	done := make(chan error)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	listen(t, machine, r.Port)
	for deadline := time.Now().Add(time.Minute); s.Services()[0].Health != "passing"; <-time.After(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%+v", s.Services())
		}
	}
}
