package entries

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/engine"
	"github.com/rondel-project/rondel/api"
)

// Sessions has the table that this agent knows.
type Sessions interface{ View() *engine.View }

// Cluster changes the table.
type Cluster interface {
	// PutEntries adds versions of entries. It returns ring.ErrStale, and has done nothing,
	// if entries were changed after from.
	PutEntries(ctx context.Context, from ring.Epoch, list []ring.Entry) error
	// Config returns the configuration in force, with the settings of the cluster.
	Config() config.Runtime
}

// Services are the instances beside this agent.
type Services interface {
	// TryChecks runs the checks that another configuration gives to healthy instances, and
	// returns the results by service.
	TryChecks(ctx context.Context, next *config.Runtime) map[string]check.Trial
}

// Proxy is this agent's proxy.
type Proxy interface {
	// OnlyService is the service that all requests go to where no route is configured.
	OnlyService() string
}

// Options are what Entries are built from.
type Options struct {
	Files     config.Runtime                // what this agent's files, environment and flags say
	Config    *watch.Value[*config.Runtime] // the configuration in force
	Apply     func(config.Runtime) error    // takes over a configuration, as a whole or not at all
	Sessions  Sessions
	Cluster   Cluster
	Services  Services
	Proxy     Proxy
	Catalog   *catalog.Catalog
	Members   interface{ Targets() []rpc.Target }
	Transport *wire.Transport
	Log       hclog.Logger
}

// Entries is the part of one agent that follows and changes the shared configuration.
type Entries struct {
	Options
	log     hclog.Logger
	applied watch.Value[ring.Epoch] // when the entries in force were last changed

	mu       sync.Mutex // held while a configuration is applied; guards all below
	files    config.Runtime
	problems config.Problems // of entries that do not fit this agent's files
	unrouted config.Problems // services here that get no requests, as logged
	warnedOf *config.Runtime // the configuration that unrouted is about
}

// New returns the part, and handles the requests of other agents for it.
func New(o Options) *Entries {
	e := &Entries{Options: o, log: o.Log.Named("config"), files: o.Files}
	rpc.Handle(o.Transport, rpc.CheckEntries, func(ctx context.Context, _ wire.Hello, list []config.Entry) (verdict, error) {
		return e.preview(ctx, list), nil
	})
	return e
}

// Reload takes over another configuration of this agent's files.
func (e *Entries) Reload(files config.Runtime) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.apply(files, &e.Sessions.View().Table.Entries)
}

// Follow takes over the entries of the present table.
func (e *Entries) Follow() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := &e.Sessions.View().Table.Entries
	if now.Changed == e.applied.Get() {
		return nil
	}
	if err := e.apply(e.files, now); err != nil {
		return err
	}
	e.log.Info("the cluster's configuration has changed", "entries", len(now.Present()), "epoch", uint64(now.Changed))
	return nil
}

func (e *Entries) apply(files config.Runtime, now *ring.Entries) error {
	list, problems := readable(now)
	next, misfits := files.With(list)
	warning := newMemoryWarning(e.Config.Get(), &next)
	if err := e.Apply(next); err != nil {
		return err
	}
	if warning != "" && next.Session.MaxMemory != files.Session.MaxMemory { // the reader of the files logs their warnings
		e.log.Warn("configuration warning", "warning", warning)
	}
	problems = append(problems, misfits...)
	for _, p := range problems.Without(e.problems) {
		e.log.Warn("an entry of the cluster is ignored here", "error", p)
	}
	e.files, e.problems = files, problems
	e.applied.Set(now.Changed)
	return nil
}

// Problems says which entries this agent ignores.
func (e *Entries) Problems() (list []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.problems {
		list = append(list, p.Error())
	}
	return list
}

// Effective returns the configuration in force, and where each value comes from.
func (e *Entries) Effective() []api.ConfigOption {
	out := []api.ConfigOption{}
	for _, o := range e.Cluster.Config().Effective() {
		out = append(out, api.ConfigOption(o))
	}
	return out
}

// readable returns the entries in force. If this version cannot read one, the last version of the
// entry that it can read stays in force.
func readable(now *ring.Entries) (list []config.Entry, problems config.Problems) {
	versions := map[[2]string][]ring.Entry{}
	for _, v := range now.List {
		key := [2]string{v.Kind, v.Name}
		versions[key] = append(versions[key], v)
	}
	for _, x := range now.Present() {
		read := false
		for _, v := range slices.Backward(versions[[2]string{x.Kind, x.Name}]) {
			if read || v.Options == "" {
				break
			}
			e, err := config.CheckEntry(config.Entry{Kind: v.Kind, Name: v.Name, Options: json.RawMessage(v.Options)})
			if read = err == nil; read {
				list = append(list, e)
			} else if v == x {
				problems = append(problems, config.Problem{Option: x.Kind + " " + x.Name, Rule: "cannot be read: " + strings.ReplaceAll(err.Error(), "\n", "; ")})
			}
		}
	}
	return list, problems
}

// warn logs which services here get no requests, once the cluster's entries are known.
func (e *Entries) warn() {
	e.mu.Lock()
	defer e.mu.Unlock()
	cfg := e.Config.Get()
	if e.Sessions.View().Self.Num == 0 || cfg == e.warnedOf {
		return
	}
	now := cfg.Unrouted()
	for _, p := range now.Without(e.unrouted) {
		e.log.Warn("configuration warning", "warning", p.Error())
	}
	e.unrouted, e.warnedOf = now, cfg
}

// retryEvery is the time until an agent tries again to apply entries after an error.
const retryEvery = 5 * time.Second

// Run takes over each change of the entries until ctx ends.
func (e *Entries) Run(ctx context.Context) error {
	for failed := false; ; {
		var retry <-chan time.Time
		newer := e.Sessions.View().Newer()
		err := e.Follow()
		if err != nil && !failed {
			e.log.Error("the cluster's configuration has changed, and this agent cannot apply it; it continues with the former one and tries again", "error", err)
		}
		if failed = err != nil; failed {
			retry = time.After(retryEvery)
		}
		e.warn()
		select {
		case <-ctx.Done():
			return nil
		case <-newer:
		case <-retry:
		}
	}
}

// await waits until this agent has applied the entries of an epoch, or ctx ends.
func (e *Entries) await(ctx context.Context, epoch ring.Epoch) {
	for {
		applied, changed := e.applied.Watch()
		if applied >= epoch {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}
