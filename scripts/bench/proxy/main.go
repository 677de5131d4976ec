package main

import (
	"context"
	"errors"
	"runtime"
	"slices"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// settings are what the command line says.
type settings struct{ harness.Options }

// Roles in which the benchmark starts its own binary.
var (
	loadRole = harness.Role{Name: "load", Run: serveLoad}
	echoRole = harness.Role{Name: "echo", Run: serveEchoes}
)

func main() { harness.Main("bench-proxy", run, loadRole, echoRole, peers.ReverseRole) }

func run(ctx context.Context, o harness.Options) error {
	s := settings{o}
	if err := s.checkFilters(); err != nil {
		return err
	}
	if err := s.checkMachine(); err != nil {
		return err
	}
	return bench(ctx, s)
}

// checkFilters returns an error unless ONLY selects a case, and PEERS a proxy that takes part in such a case.
func (s *settings) checkFilters() error {
	var names []string
	for _, c := range slices.Concat(cases, siteCases, []benchCase{rulesCase}) {
		names = append(names, c.name)
	}
	for _, k := range idleKinds {
		names = append(names, idleCase+k.name)
	}
	if err := harness.NeedMatch("ONLY", s.Only, names); err != nil {
		return err
	}
	names = []string{"Rondel"} // rulesCase has no other
	for _, p := range s.candidates() {
		if !slices.Contains(names, p.Name) {
			names = append(names, p.Name)
		}
	}
	return harness.NeedMatch("PEERS", s.Peers, names)
}

// candidates returns the peers of the cases that ONLY selects. A peer may be there twice.
func (s *settings) candidates() (list []peers.Peer) {
	for _, c := range cases {
		if s.Only.MatchString(c.name) {
			list = append(list, s.proxies(c.splice)...)
		}
	}
	for _, k := range idleKinds {
		if s.Only.MatchString(idleCase + k.name) {
			list = append(list, s.proxies(false)...)
		}
	}
	if len(s.selectedSiteCases()) > 0 {
		list = append(list, s.webServers()...)
	}
	return list
}

// checkMachine finds what is missing before the first case has taken its time.
func (s *settings) checkMachine() error {
	if runtime.NumCPU() < 2 {
		return errors.New("the proxy and the load need one core each: use a machine with two or more")
	}
	// Whatever PEERS says, HAProxy is the base of the ratios, and nginx runs the instances.
	if err := harness.Need("haproxy", "nginx", "taskset"); err != nil {
		return err
	}
	for _, p := range s.candidates() {
		if err := p.Need(); err != nil && s.Peers.MatchString(p.Name) {
			return err
		}
	}
	if len(s.selectedSiteCases()) > 0 {
		return harness.Need("php-fpm")
	}
	return nil
}
