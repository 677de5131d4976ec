package peers

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// Setting contains the addresses and files of a peer.
type Setting struct {
	Addr      string   // where it listens
	TLS       string   // the same with TLS; empty: no TLS
	Cert, Key string   // files for that
	Instances []string // their addresses; the first one's name is b001
	H2C       bool     // instances speak HTTP/2 without TLS, as for gRPC
	Site      *Site    // what a web server serves instead of Instances
	Threads   int
	CPU       int // where it may run; -1: anywhere
}

// Peer is one proxy in one configuration.
type Peer struct {
	Name string
	// Rondel reports whether the peer is Rondel, with features that only Rondel has.
	Rondel bool
	// binary is what must be installed; empty for Rondel and httputil.
	binary string
	// program writes the peer's configuration. Start sets the path of an installed binary.
	program func(*agents.Group, *Setting) (agents.Program, error)
}

// Need returns an error if the peer is not installed.
func (p Peer) Need() error {
	if p.binary == "" {
		return nil
	}
	if err := harness.Need(p.binary); err != nil {
		return fmt.Errorf("%w, or choose other proxies with PEERS", err)
	}
	return nil
}

// Start starts a peer and waits until it listens.
func (p Peer) Start(ctx context.Context, g *agents.Group, s Setting) (*agents.Process, error) {
	program, err := p.program(g, &s)
	if err == nil && p.binary != "" {
		program.Path, err = harness.Find(p.binary)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.Name, err)
	}
	program.Name = p.Name
	proc, err := g.Start(Pin(program, s.CPU))
	if err == nil {
		err = proc.AwaitListener(ctx, "tcp", s.Addr)
	}
	if err == nil && s.TLS != "" {
		err = proc.AwaitListener(ctx, "tcp", s.TLS)
	}
	return proc, err
}

// Pin returns a program that runs only on one core, or anywhere for -1.
func Pin(p agents.Program, cpu int) agents.Program {
	if cpu >= 0 {
		p.Path, p.Args = "taskset", append([]string{"-c", strconv.Itoa(cpu), p.Path}, p.Args...)
	}
	return p
}

// slug converts the name of a peer or case into a file name.
func slug(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, name)
}

// Versions returns the names and versions of the other proxies that are installed.
func Versions() (out []string) {
	for _, p := range []struct{ name, binary, arg string }{{"HAProxy", "haproxy", "-v"}, {"nginx", "nginx", "-v"}, {"Caddy", "caddy", "version"}} {
		if path, err := harness.Find(p.binary); err == nil {
			out = append(out, report.Version(p.name, path, p.arg))
		}
	}
	return out
}

// InstanceName returns the name of instance i.
func InstanceName(i int) string { return fmt.Sprintf("b%03d", i+1) }

// lines formats one line for each instance, with its name and address.
func lines(instances []string, format string) string {
	var b strings.Builder
	for i, addr := range instances {
		b.WriteString(strings.NewReplacer("NAME", InstanceName(i), "ADDR", addr).Replace(format))
	}
	return b.String()
}
