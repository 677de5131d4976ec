package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/api"
)

// WithoutAgent checks whether an agent could start on this machine and reach those that it should
// join. Absent says why none responds; load reads its configuration.
func WithoutAgent(ctx context.Context, absent error, load func() (config.Loaded, error)) api.Diagnosis {
	var f findings
	f.fail("agent", absent.Error(), "start it, or name its address with -http-addr; only an agent can check UDP, secret, versions and clocks")
	f.descriptors(openDescriptors())
	loaded, err := load()
	for _, w := range loaded.Warnings {
		f.warn("config", w.Error(), "")
	}
	var problems config.Problems
	if err != nil && !errors.As(err, &problems) {
		f.warn("config", err.Error(), "give this command the agent's files and options")
	}
	for _, p := range problems {
		f.fail("config", p.Error(), "")
	}
	cfg := &loaded.Runtime
	if err == nil {
		f.links(cfg, linkBudget)
		f.pass("config", "it is valid")
		f.redisPort(cfg, thisMachine())
		f.ports(cfg)
		if !f.peers(ctx, cfg) {
			f.address(cmp.Or(loaded.Awaited, cfg.Address.Warning))
		}
		f.disk(existingParent(cfg.Node.DataDir))
		f.certificates(cfg, nil, time.Now())
		f.applications(ctx, cfg)
	}
	return f.diagnosis(cfg.Node.Name)
}

// existingParent returns dir, or the directory in which the agent would create it.
func existingParent(dir string) string {
	if _, err := os.Stat(dir); dir != "" && errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return existingParent(filepath.Dir(dir))
	}
	return dir
}

// ports connects instead of listening, which could take a port from an agent that is starting.
func (f *findings) ports(cfg *config.Runtime) {
	for _, at := range cfg.Listeners() {
		if c, err := net.DialTimeout("tcp", at.String(), probeFor); err == nil {
			_ = c.Close()
			f.warn("ports", fmt.Sprintf("a process listens at %s", at), "unless it is the agent or its socket unit, stop it or choose another port; `ss -ltnp` names it")
		}
	}
	f.pass("ports", "the agent's TCP ports are free")
}

// peers connects to the agents to join. It assumes that one with this agent's gossip port has its other port too.
// It reports whether any of their machines has responded.
func (f *findings) peers(ctx context.Context, cfg *config.Runtime) (responded bool) {
	self := netip.AddrPortFrom(cfg.Network.Advertise, cfg.Network.Gossip.Port())
	var addrs []netip.AddrPort
	for _, at := range f.resolve(ctx, check.Critical, cfg.Node.Name, self, slices.Concat(cfg.Join.Once, cfg.Join.Retry)) {
		if addrs = append(addrs, at); at.Port() == self.Port() {
			addrs = append(addrs, netip.AddrPortFrom(at.Addr(), cfg.Network.RPC.Port()))
		}
	}
	for i, err := range parallel(addrs, func(at netip.AddrPort) error { return connect(ctx, at.String()) }) {
		status := check.Critical
		if errors.Is(err, syscall.ECONNREFUSED) {
			status = check.Warning // its agent may not run yet either
		}
		responded = responded || err == nil || status == check.Warning
		f.connection(status, cfg.Node.Name, "the agent to join", addrs[i], err)
	}
	if len(addrs) > 0 {
		f.pass("tcp", "the agents to join accept connections")
	}
	return responded
}

func (f *findings) applications(ctx context.Context, cfg *config.Runtime) {
	machine := cfg.Network.Advertise.String()
	for _, s := range cfg.Services {
		at := func(host string) string {
			return catalog.Instance{Address: cmp.Or(s.Address, host), Port: s.Port, Socket: s.Socket}.Addr()
		}
		if err := connect(ctx, at(catalog.DefaultAddress(machine))); err != nil && connect(ctx, at(machine)) != nil {
			f.warn("instances", fmt.Sprintf("%s does not listen where it is configured: %v", s.ID, err), startApplication)
		}
	}
	if len(cfg.Services) > 0 {
		f.pass("instances", "those of the configuration accept connections")
	}
}

func connect(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, probeFor)
	defer cancel()
	c, err := endpoint.Dialer{}.Dial(ctx, addr)
	if err != nil {
		return err
	}
	return c.Close()
}
