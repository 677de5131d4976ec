package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/load"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// siteBase is the web server that the others are compared with.
const siteBase = "nginx"

// siteCases are the loads for web servers. Those that are fresh send no cookie.
var siteCases = []benchCase{
	{name: "site: a file of 4 KiB", plan: load.Plan{Path: "/4k.css"}, fresh: true},
	{name: "site: a file of 1 MiB", plan: load.Plan{Path: "/1m.jpg"}, fresh: true},
	{name: "site: a PHP page of 16 KiB", plan: load.Plan{Path: "/page"}},
}

func isSiteCase(name string) bool {
	return slices.ContainsFunc(siteCases, func(c benchCase) bool { return c.name == name })
}

func siteLimits() (all []limit) {
	for _, c := range siteCases {
		all = append(all,
			limit{c.name + ": CPU time, of nginx's", c.name, "Rondel", siteBase, cpuOf, 1.3},
			limit{c.name + ": CPU time, of Caddy's", c.name, "Rondel", "Caddy", cpuOf, 1})
	}
	return all
}

func (s *settings) selectedSiteCases() []benchCase {
	return slices.DeleteFunc(slices.Clone(siteCases), func(c benchCase) bool { return !s.Only.MatchString(c.name) })
}

// webServers returns the peers of these cases. The first is the base.
func (s *settings) webServers() []peers.Peer {
	return s.withEarlierBuild(peers.Nginx(siteBase), peers.Rondel("Rondel", s.Bin), peers.Caddy("Caddy"))
}

// site measures the web servers with files and php-fpm.
func (s *settings) site(ctx context.Context, res *results) error {
	mine := s.selectedSiteCases()
	if len(mine) == 0 {
		return nil
	}
	f, err := s.newFleet(false, res)
	if err != nil {
		return err
	}
	defer f.group.Close()
	running, clients, err := f.startWebServers(ctx)
	if err != nil {
		return err
	}
	for _, c := range mine {
		plans := map[*runningPeer]load.Plan{}
		for _, st := range running {
			if !c.fresh {
				c.plan.Clients = []load.Client{clients[st]}
			}
			plans[st] = c.plan
		}
		if err := f.runRounds(ctx, c.name, running, plans); err != nil {
			return err
		}
	}
	return nil
}

// startWebServers starts the site and its servers, and returns a client of each.
func (f *fleet) startWebServers(ctx context.Context) (running []*runningPeer, clients map[*runningPeer]load.Client, err error) {
	site, php, err := peers.StartSite(ctx, f.group, f.load)
	if err != nil {
		return nil, nil, err
	}
	f.instances, clients = append(f.instances, php), map[*runningPeer]load.Client{}
	c := browser(false)
	defer c.CloseIdleConnections()
	if running, err = f.startAll(ctx, f.webServers(), peers.Setting{Site: site}); err != nil {
		return nil, nil, err
	}
	for _, st := range running {
		if err := agents.Await(ctx, agents.StartLimit, func(ctx context.Context) error {
			name, cookie, err := readInstance(ctx, c, "http://"+st.addr+"/1k", "")
			if clients[st] = (load.Client{Cookie: cookie, Want: name}); err == nil && st.peer.Rondel && cookie == "" {
				return errors.New("a new client got no cookie")
			}
			return err
		}, st.proc); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", st.peer.Name, err)
		}
	}
	return running, clients, nil
}
