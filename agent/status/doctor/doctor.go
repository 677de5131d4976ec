package doctor

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/agent/auth/certs"
	"github.com/rondel-project/rondel/agent/catalog/load"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/status/verdict"
	"github.com/rondel-project/rondel/api"
)

const (
	askTime = 30 * time.Second // for another member's probes
	// atOnce limits the probes of one member, and the members that probe.
	atOnce = 32
)

// Options are the parts of a running agent.
type Options struct {
	Config       func() *config.Runtime
	Gossip       *gossip.Gossip
	Transport    *wire.Transport
	Verdict      func() verdict.Verdict
	Instances    func() []api.Service
	Certificates func() []certs.Status // those that the proxy shows
	Unsaved      func() int64          // bytes of sessions that a stop would have to write
	ClockLead    func() time.Duration  // of this machine's clock over the others
	Pending      func() []string       // options that wait for a restart
	Listeners    func() []string       // where the proxy listens
	Members      func() []api.Member
	Voters       func() []member.ID // nil if they are unknown
	// Dial connects to a proxy; nil: by TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Doctor examines a running agent and its cluster.
type Doctor struct {
	Options
	running chan struct{} // one examination at a time
}

// New returns a doctor, which also probes for those of other members.
func New(o Options) *Doctor {
	d := &Doctor{Options: o, running: make(chan struct{}, 1)}
	rpc.Handle(o.Transport, rpc.ProbeAll, func(ctx context.Context, _ wire.Hello, _ rpc.None) (findings, error) {
		found, _ := d.probeAll(ctx)
		return found, nil
	})
	rpc.Handle(o.Transport, rpc.PublicPorts, func(context.Context, wire.Hello, rpc.None) ([]string, error) { return o.Listeners(), nil })
	return d
}

// Examine implements httpapi.Doctor.
func (d *Doctor) Examine(ctx context.Context) (api.Diagnosis, error) {
	select {
	case d.running <- struct{}{}:
		defer func() { <-d.running }()
	case <-ctx.Done():
		return api.Diagnosis{}, ctx.Err()
	}
	cfg := d.Config()
	f, reached := d.probeAll(ctx)
	probers := append(d.askOthers(ctx, reached, &f), cfg.Node.Name)
	f.versions(d.Gossip.Members())
	f.health(d.Verdict(), probers)
	f.preferredZone(cfg)
	f.zones(d.Members(), d.Voters())
	if missing := cfg.Join.BootstrapExpect - len(d.Gossip.Members()); missing > 0 && d.Gossip.Self().Cluster == [16]byte{} {
		f.fail("cluster", fmt.Sprintf("bootstrap_expect needs %d more", missing), "start the missing agents with this one in retry_join; if they run, use `rondel doctor` there")
	}
	if n := len(reached) + 1; n > 1 {
		f.pass("tcp", "%d members reach each other at both ports", n)
		f.pass("udp", "%d members exchange gossip packets", n)
		f.pass("secret", "%d members accept each other", n)
		f.pass("clock", "%d clocks agree within %s", n, verdict.ClockTolerance)
	}
	if len(d.Listeners()) > 0 {
		f.pass("proxy", "its ports accept connections at every member%s", map[bool]string{true: " and virtual IP"}[len(cfg.VirtualIP.Addresses) > 0])
	}
	f.descriptors(openDescriptors())
	f.disk(cfg.Node.DataDir)
	f.stop(d.Unsaved())
	f.certificates(cfg, d.Certificates(), time.Now())
	f.instances(d.Instances())
	f.exposed(cfg)
	f.redisPort(cfg, thisMachine())
	if warning := cfg.MemoryWarning(load.Memory()); warning != "" {
		f.warn("config", warning, "")
	}
	f.roots(cfg, d.Instances())
	f.links(cfg, linkBudget)
	if pending := d.Pending(); len(pending) > 0 {
		f.warn("config", "these options have changed, and are not in force yet: "+strings.Join(pending, ", "), "restart the agent")
	}
	f.address(d.AddressProblem())
	return f.diagnosis(cfg.Node.Name), ctx.Err()
}

// askOthers has members probe all others, and returns the names of those that did.
func (d *Doctor) askOthers(ctx context.Context, members []gossip.Member, f *findings) (names []string) {
	for _, r := range parallel(members, func(m gossip.Member) rpc.Reply[findings] {
		ctx, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		found, err := rpc.Ask[findings](ctx, d.Transport, m.RPC().String(), rpc.ProbeAll, rpc.None{})
		return rpc.Reply[findings]{Member: m.Name, Value: found, Err: err}
	}) {
		if r.Err != nil {
			f.warn("tcp", fmt.Sprintf("%s has not reported its probes: %v", r.Member, r.Err), "run `rondel doctor` there")
			continue
		}
		*f, names = append(*f, r.Value...), append(names, r.Member)
	}
	return names
}

// parallel returns the results of do in the order of the items.
func parallel[T, R any](items []T, do func(T) R) []R {
	results := make([]R, len(items))
	var group errgroup.Group
	group.SetLimit(atOnce)
	for i, item := range items {
		group.Go(func() error {
			results[i] = do(item)
			return nil
		})
	}
	_ = group.Wait() // its functions return no error
	return results
}

func (f *findings) versions(members []gossip.Member) {
	names := map[string][]string{}
	for _, m := range members {
		if m.IsPresent() {
			version := fmt.Sprintf("%s (protocol %d)", m.Version, m.Protocols.Newest())
			names[version] = append(names[version], m.Name)
		}
	}
	var groups []string
	for _, version := range slices.Sorted(maps.Keys(names)) {
		groups = append(groups, version+" on "+member.List(names[version]))
	}
	if len(groups) > 1 {
		f.warn("version", "versions differ: "+strings.Join(groups, "; "), "finish the upgrade, one agent at a time")
	}
	f.pass("version", "%s", strings.Join(groups, ""))
}

// exposed warns of the routes in force that name something private, whether from files or entries.
func (f *findings) exposed(cfg *config.Runtime) {
	for _, p := range slices.Concat(cfg.Exposed()) {
		f.warn("config", p.Error(), "")
	}
}

// health adds the verdict. Of its broken links it keeps those from members that have not just probed.
func (f *findings) health(v verdict.Verdict, probers []string) {
	for _, one := range v {
		from, _, _ := strings.Cut(one.Text, " cannot ")
		switch {
		case one.Check == verdict.Network && slices.Contains(probers, from):
		case one.Unseen:
			f.fail("instances", one.Text, one.Advice)
		case one.Check == verdict.Requests:
			f.fail("requests", one.Text, one.Advice)
		case one.Tolerable, one.Check == verdict.Majority: // a small cluster has no voter to spare
			f.warn("cluster", one.Text, one.Advice)
		default:
			f.fail("cluster", one.Text, one.Advice)
		}
	}
	if len(v.Reasons()) == 0 {
		f.pass("cluster", "it has a leader, and sessions have their copies")
	}
}

// Profiles implements httpapi.Doctor. They have stacks and counts, and no contents of memory.
func (*Doctor) Profiles() map[string][]byte {
	out := map[string][]byte{}
	for _, name := range []string{"goroutine", "heap"} {
		var b bytes.Buffer
		_ = pprof.Lookup(name).WriteTo(&b, 0) // a buffer has no errors
		out[name] = b.Bytes()
	}
	return out
}
