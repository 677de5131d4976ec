package agenttest

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent"
	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/config"
)

// Local is an agent on real sockets of this machine.
type Local struct {
	*agent.Agent
	Name string
	Log  hclog.InterceptLogger
	Stop func() // ends it at once, and waits for that
}

// Start starts an agent that joins the others. It ends with the test.
func Start(t testing.TB, name string, expect int, others []*Local, configure ...func(*config.Runtime)) *Local {
	t.Helper()
	// On a machine that is busy with other tests, members pause for longer than the profiles
	// lan and local tolerate.
	cfg := defaults(t, name, config.Setting{Option: "profile", Value: "wan"})
	cfg.Node.DataDir, cfg.Cluster.Durability = "", config.Memory
	any := netip.AddrPortFrom(OwnLoopback(), 0)
	n := &cfg.Network
	n.Bind, n.Advertise, n.Client, n.HTTP, n.Gossip, n.RPC = any.Addr(), any.Addr(), any.Addr(), any, any, any
	cfg.Proxy.HTTP = any
	cfg.Proxy.Timeouts.Connect = 30 * time.Second // an instance that is late is not gone
	cfg.Join.BootstrapExpect, cfg.Join.Retry, cfg.Join.Secrets = expect, nil, []secret.Secret{secret.Known()}
	for _, o := range others {
		cfg.Join.Retry = append(cfg.Join.Retry, o.Cluster.Gossip.Self().Gossip().String())
	}
	for _, f := range configure {
		f(&cfg)
	}
	a := &Local{Name: cfg.Node.Name, Log: hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Error, Output: t.Output()})}
	var err error
	if a.Agent, err = agent.New(t.Context(), cfg, a.Log, nil); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }()
	a.Stop = sync.OnceFunc(func() {
		a.Frontend.Abort() // a test that failed may have left requests behind
		cancel()
		if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("%s ended: %v", a.Name, err)
		}
	})
	t.Cleanup(a.Stop)
	return a
}

// defaults returns the default configuration of an agent.
func defaults(t testing.TB, name string, settings ...config.Setting) config.Runtime {
	t.Helper()
	loaded, err := config.Load(config.Options{Host: config.Host{Name: name}, Flags: append([]config.Setting{
		{Option: "node_name", Value: name}, {Option: "data_dir", Value: "/nowhere"}, {Option: "bind", Value: "127.0.0.1"},
	}, settings...)})
	if err != nil {
		t.Fatalf("default configuration: %v", err)
	}
	return loaded.Runtime
}

// OwnLoopback returns an address of this machine that no other test uses: a port that is
// closed there stays closed.
func OwnLoopback() netip.Addr {
	part := func() byte { return byte(1 + rand.IntN(254)) }
	return netip.AddrFrom4([4]byte{127, part(), part(), part()})
}
