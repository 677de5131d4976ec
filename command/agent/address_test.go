package agent

import (
	"errors"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/internal/logtest"
)

func TestAwaitAddress_endsWithAnAddressOrASignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		missing, loads := config.Loaded{Awaited: "no address"}, 0
		load := func() (config.Loaded, error) {
			if loads++; loads == 3600 {
				return config.Loaded{}, nil
			}
			return missing, errors.New(missing.Awaited)
		}
		signals := make(chan os.Signal, 1)
		signals <- syscall.SIGHUP
		if got, err := awaitAddress(missing, load, hclog.NewNullLogger(), signals); got == nil || got.Awaited != "" || err != nil {
			t.Errorf("after an hour: %v, %v", got, err)
		}
		signals <- syscall.SIGTERM
		if got, err := awaitAddress(missing, load, hclog.NewNullLogger(), signals); got != nil || err != nil {
			t.Errorf("after SIGTERM: %v, %v", got, err)
		}
	})
}

func TestAddressWatcher_waitsForValidFiles(t *testing.T) {
	load := func(addr netip.Addr) (config.Loaded, error) {
		return config.Load(config.Options{
			Host:  config.Host{Name: "web3", Addresses: []config.HostAddress{{Addr: addr}}},
			Flags: []config.Setting{{Option: "data_dir", Value: "/nonexistent/x"}, {Option: "insecure", Value: "true"}, {Option: "retry_join", Value: "10.0.0.13"}},
		})
	}
	first, err := load(netip.MustParseAddr("172.17.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		late, loads, log := netip.MustParseAddr("10.0.0.13"), 0, &logtest.Buffer{}
		w := addressWatcher{
			agent: newFake(), log: hclog.New(&hclog.LoggerOptions{Output: log}),
			running: func() config.Runtime { return first.Runtime },
			host:    func() (config.Host, error) { return config.Host{Addresses: []config.HostAddress{{Addr: late}}}, nil },
			load: func(addr netip.Addr) (config.Loaded, error) {
				if loads++; loads < 10 {
					return config.Loaded{}, errors.New("a typo")
				}
				return load(addr)
			},
		}
		moves := make(chan config.Loaded, 1)
		w.run(t.Context(), moves)
		if got := (<-moves).Runtime.Network.Advertise; got != late || strings.Count(log.String(), "a typo") != 1 {
			t.Errorf("it changes to %s, and logs:\n%s", got, log)
		}
	})
}

// leave_on_terminate, which Close obeys, is not for a change of the address.
func TestSupervise_stopsForABetterAddress(t *testing.T) {
	fake, moves := newFake(), make(chan config.Loaded, 1)
	moves <- config.Loaded{}
	if next, err := supervise(fake, &reloader{}, hclog.NewNullLogger(), nil, moves); next == nil || err != nil || fake.closed != 0 {
		t.Errorf("next = %v, error %v, %d calls of Close", next, err, fake.closed)
	}
}

type metAgent struct{ Agent }

func (metAgent) HasMetOthers() bool { return true }

func TestAddressWatcher_endsAfterTheFirstContact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addressWatcher{agent: metAgent{}}.run(t.Context(), nil) // it has nothing to read the host with
	})
}
