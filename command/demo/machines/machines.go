package machines

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/demo/shop"
	"github.com/rondel-project/rondel/internal/agents"
)

// Count is the number of machines.
const Count = 3

// Options are the options of the machines.
type Options struct {
	Program  string // rondel's executable
	Language string // of the shops, one of [shop.Languages]; empty: Go
	Dir      string // for data and logs, which are kept; empty: a temporary one

	// Places are where the agents and shops listen; nil: Rondel's default ports if they are
	// free.
	Places []agents.Place

	// OnEnd is called when a process has ended without Kill or Close, from its own
	// goroutine. It may be nil.
	OnEnd func(*Process)
}

// Machines are the demo's processes and their front address.
type Machines struct {
	Front *Front

	opts    Options
	dir     string
	remove  bool           // remove dir at the end
	lock    net.PacketConn // while the default ports are used
	cluster agents.Cluster // the agents' programs, places and clients

	mu       sync.Mutex // guards agents, shops and expected
	agents   []*Process
	shops    []*Process
	expected map[*Process]bool // to end

	background sync.WaitGroup
	stop       context.CancelFunc
}

// Process is one process of a machine. A restart creates a new one.
type Process struct {
	*agents.Process
	IsAgent bool // otherwise it is a shop

	machine int // from 0
}

// New chooses addresses and creates the directory. It starts nothing.
func New(opts Options) (_ *Machines, err error) {
	m := &Machines{opts: opts, expected: map[*Process]bool{}, agents: make([]*Process, Count), shops: make([]*Process, Count), stop: func() {}}
	defer func() {
		if err != nil {
			err = errors.Join(err, m.Close())
		}
	}()
	if opts.Places == nil {
		if opts.Places, m.lock, err = choosePlaces(); err != nil {
			return nil, err
		}
	}
	if err := m.createDir(); err != nil {
		return nil, err
	}
	if m.cluster, err = agents.NewAt(opts.Places, "agent-", opts.Program, m.dir, "-config-file="+m.configFile()); err != nil {
		return nil, err
	}
	var targets []*target
	for i, a := range m.cluster {
		a.Args = append(a.Args, "-config-file="+m.serviceFile(i))
		if err := os.WriteFile(m.serviceFile(i), []byte(service(shopName(i), a.Place.App())), 0o600); err != nil {
			return nil, fmt.Errorf("write the configuration of %s: %w", a.Name, err)
		}
		targets = append(targets, &target{proxy: a.Place.Proxy(), probe: func(ctx context.Context) bool {
			h, err := a.API.Health().Serving(ctx)
			return err == nil && h.Healthy
		}})
	}
	m.Front, err = listenFront(targets)
	return m, err
}

// choosePlaces returns places with the ports that Rondel's pages name, or others if these are
// in use. The lock prevents a second demo from choosing the same before this one uses them: it is
// the UDP port with the number of the API's port, which no agent uses.
func choosePlaces() ([]agents.Place, net.PacketConn, error) {
	if lock, err := net.ListenPacket("udp", "127.0.0.11:8700"); err == nil {
		if places, err := agents.DefaultPlaces(Count); err == nil {
			return places, lock, nil
		}
		lock.Close()
	}
	places, err := agents.FreePlaces(Count)
	return places, nil, err
}

// createDir creates the directory with the agents' configuration and the shops' programs.
func (m *Machines) createDir() (err error) {
	if m.dir = m.opts.Dir; m.dir == "" {
		m.dir, err = os.MkdirTemp("", "rondel-demo-")
		m.remove = err == nil
	} else {
		err = os.MkdirAll(m.dir, 0o700)
	}
	if err != nil {
		return fmt.Errorf("create a directory for the demo: %w", err)
	}
	// The secret separates the agents of two demos that run at the same time.
	config := fmt.Sprintf(`# Of all three agents of the demo.
%s

route "shop" {
  service = "shop"
  retry {
    on = ["connect", "idempotent", "keyed"] # the shop honours Idempotency-Key
  }
}
`, secret.New().Line())
	if err := os.WriteFile(m.configFile(), []byte(config), 0o600); err != nil {
		return fmt.Errorf("write the agents' configuration: %w", err)
	}
	return shop.Install(m.opts.Language, m.dir)
}

// service returns the configuration of a shop that listens at host:port.
func service(name, address string) string {
	at := netip.MustParseAddrPort(address)
	return fmt.Sprintf(`service %q {
  name    = "shop"
  address = %q
  port    = %d
  check {
    http     = "/health"
    interval = "1s"
    timeout  = "900ms"
  }
}
`, name, at.Addr(), at.Port())
}

func (m *Machines) configFile() string { return filepath.Join(m.dir, "rondel.hcl") }

func (m *Machines) serviceFile(i int) string { return filepath.Join(m.dir, shopName(i)+".hcl") }

func shopName(i int) string { return fmt.Sprintf("shop-%d", i+1) }

// Dir returns the directory of data and logs.
func (m *Machines) Dir() string { return m.dir }

// Place returns where the processes of a machine listen.
func (m *Machines) Place(i int) agents.Place { return m.cluster[i].Place }

// Socket returns the path at which operators reach an agent's API.
func (m *Machines) Socket(i int) string { return filepath.Join(m.dir, m.cluster[i].Name, "api.sock") }

// Client returns a client of an agent.
func (m *Machines) Client(i int) *api.Client { return m.cluster[i].API }

// Start starts the front, the agents and the shops, and returns when all are ready.
func (m *Machines) Start(ctx context.Context) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	m.stop = stop
	m.background.Go(func() { _ = m.Front.Run(running) })
	for i, a := range m.cluster {
		if err := m.launch(a.Program, true, i); err != nil {
			return err
		}
		if err := m.launch(m.shopProgram(i, i, a.Place.App()), false, i); err != nil {
			return err
		}
	}
	return m.ready(ctx)
}

// shopProgram returns the program of a shop that listens at host:port of a machine.
func (m *Machines) shopProgram(i, machine int, address string) agents.Program {
	args := []string{address, shopName(i), m.cluster[machine].Name}
	for j := range Count {
		args = append(args, "http://"+m.Place((machine+j)%Count).HTTP())
	}
	command := shop.Command(m.opts.Language, m.opts.Program, m.dir, args...)
	return agents.Program{Name: shopName(i), Path: command[0], Args: command[1:], Log: filepath.Join(m.dir, shopName(i)+".log")}
}

// AddShop starts one more shop beside the first agent, and returns when all agents know it.
// Remove ends it.
func (m *Machines) AddShop(ctx context.Context) (remove func(), err error) {
	port, err := agents.FreePort()
	if err != nil {
		return nil, err
	}
	address := fmt.Sprintf("%s:%d", m.Place(0).Addr, port)
	run, err := m.shopProgram(Count, 0, address).Start()
	if err != nil {
		return nil, err
	}
	first := service(shopName(0), m.Place(0).App())
	remove = func() {
		_ = m.configure(first) // the agent may have just ended
		_ = run.Kill()         // it may have ended
		<-run.Ended()
	}
	if err = m.configure(first + service(shopName(Count), address)); err == nil {
		for i, a := range m.Agents() {
			if err == nil && a.Alive() {
				err = m.awaitShops(ctx, i, Count+1)
			}
		}
	}
	if err != nil {
		remove()
		return nil, err
	}
	return remove, nil
}

// configure gives the first agent other services.
func (m *Machines) configure(services string) error {
	if err := os.WriteFile(m.serviceFile(0), []byte(services), 0o600); err != nil {
		return err
	}
	if first := m.Agents()[0]; first.Alive() { // otherwise it reads the file when it starts
		return syscall.Kill(first.Pid, syscall.SIGHUP)
	}
	return nil
}

// launch starts a process.
func (m *Machines) launch(program agents.Program, isAgent bool, machine int) error {
	run, err := program.Start()
	if err != nil {
		return err
	}
	p := &Process{Process: run, IsAgent: isAgent, machine: machine}
	m.background.Go(func() {
		<-p.Ended()
		m.mu.Lock()
		expected := m.expected[p]
		m.mu.Unlock()
		if !expected && m.opts.OnEnd != nil {
			m.opts.OnEnd(p)
		}
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	if isAgent {
		m.agents[machine] = p
	} else {
		m.shops[machine] = p
	}
	return nil
}

// Agents returns the agents' processes, in order.
func (m *Machines) Agents() []*Process { return m.list(m.agents) }

// Shops returns the shops' processes, in order.
func (m *Machines) Shops() []*Process { return m.list(m.shops) }

func (m *Machines) list(of []*Process) []*Process {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(of)
}

// Find returns the process of that name, or nil.
func (m *Machines) Find(name string) *Process {
	for _, p := range append(m.Agents(), m.Shops()...) {
		if p != nil && p.Name == name {
			return p
		}
	}
	return nil
}

// killTimeout is how long a killed process may take to end: the kernel may have to finish its
// last write.
const killTimeout = 10 * time.Second

// Kill kills a process and returns when it has ended. A process that had ended before is
// reported to OnEnd.
func (m *Machines) Kill(p *Process) error {
	m.mu.Lock()
	if p.Alive() {
		m.expected[p] = true
	}
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	return p.End(ctx, os.Kill)
}

// Restart starts an ended process again, with the same command.
func (m *Machines) Restart(p *Process) error { return m.launch(p.Program, p.IsAgent, p.machine) }

// Close ends everything and removes the directory.
func (m *Machines) Close() error {
	var errs []error
	for _, p := range append(m.Shops(), m.Agents()...) {
		if p != nil {
			errs = append(errs, m.Kill(p))
		}
	}
	m.stop()
	if m.Front != nil {
		if err := m.Front.listener.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	if m.lock != nil {
		errs = append(errs, m.lock.Close())
	}
	m.cluster.Close()
	if errors.Join(errs...) == nil {
		m.background.Wait() // not after an error: a process that cannot be killed would block this
	}
	if m.remove {
		errs = append(errs, os.RemoveAll(m.dir))
	}
	return errors.Join(errs...)
}
