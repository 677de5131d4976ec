package doctor

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"syscall"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/api"
)

// entrance is an address at which users connect.
type entrance struct {
	of string
	at netip.AddrPort
}

// entrancesAt returns the listeners of a proxy as another machine reaches them at an address.
func entrancesAt(of string, ip netip.Addr, listeners []string) (out []entrance) {
	for _, text := range listeners {
		switch at, err := netip.ParseAddrPort(text); {
		case err != nil, at.Addr().IsLoopback() && !ip.IsLoopback():
		case at.Addr().IsUnspecified():
			out = append(out, entrance{of, netip.AddrPortFrom(ip, at.Port())})
		default:
			out = append(out, entrance{of, at})
		}
	}
	return out
}

// probeProxies connects to the proxies of the other members, and to the virtual IPs. A machine's own connections
// would pass its firewall.
func (d *Doctor) probeProxies(ctx context.Context, self gossip.Member, members []gossip.Member) (f findings) {
	all := slices.Concat(parallel(members, func(m gossip.Member) []entrance {
		ctx, cancel := context.WithTimeout(ctx, probeFor)
		defer cancel()
		listeners, err := rpc.Ask[[]string](ctx, d.Transport, m.RPC().String(), rpc.PublicPorts, rpc.None{})
		if err != nil && m.ProxyPort != 0 { // the call has failed, and gossip names one port
			listeners = []string{netip.AddrPortFrom(m.Addr, m.ProxyPort).String()}
		}
		return entrancesAt("the proxy of "+m.Name, m.Addr, listeners)
	})...)
	virtual := d.Config().VirtualIP.Addresses
	for _, prefix := range virtual {
		all = append(all, entrancesAt("the virtual IP", prefix.Addr(), d.Listeners())...)
	}
	errs := parallel(all, func(e entrance) error { return d.knock(ctx, e.at) })
	// A firewall may admit only a load balancer. Then it does so at all members.
	status := check.Warning
	if len(virtual) > 0 || slices.Contains(errs, nil) {
		status = check.Critical
	}
	for i, err := range errs {
		advice := fmt.Sprintf("allow TCP port %d in that machine's firewall, unless users reach it by another network", all[i].at.Port())
		if errors.Is(err, syscall.ECONNREFUSED) {
			advice = "the connection is refused: see that agent's log, or remove a firewall rule that rejects it"
		}
		if err != nil {
			f.add(status, "proxy", fmt.Sprintf("%s cannot reach %s at %s", self.Name, all[i].of, all[i].at), advice)
		}
	}
	return f
}

func (d *Doctor) knock(ctx context.Context, at netip.AddrPort) error {
	if d.Dial == nil {
		return connect(ctx, at.String())
	}
	ctx, cancel := context.WithTimeout(ctx, probeFor)
	defer cancel()
	c, err := d.Dial(ctx, at.String())
	if err != nil {
		return err
	}
	return c.Close()
}

// roots checks the directories of the scripts that run on this machine. Other members can stand in for a missing
// file, but not for a missing script.
func (f *findings) roots(cfg *config.Runtime, instances []api.Service) {
	runsHere := map[string]bool{}
	for _, s := range instances {
		runsHere[s.Name] = runsHere[s.Name] || s.Protocol == catalog.FastCGI
	}
	for _, r := range cfg.Routes {
		if !runsHere[r.Service] || r.Files.Root == "" {
			continue
		}
		if _, err := os.Stat(r.Files.Root); err != nil {
			f.fail("config", fmt.Sprintf("the scripts of route %s are missing, so visitors get 404: %v", r.Name, err), "restore the directory, or the link that leads to it")
		}
	}
}
