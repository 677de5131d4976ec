//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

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

// site measures the web servers with files and php-fpm.
func (s *settings) site(ctx context.Context, res *results) error {
	mine := slices.DeleteFunc(slices.Clone(siteCases), func(c benchCase) bool { return !s.only.MatchString(c.name) })
	if len(mine) == 0 {
		return nil
	}
	f, err := s.newFleet(false, res)
	if err != nil {
		return err
	}
	defer f.r.Close()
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
	site, php, err := peers.StartSite(ctx, f.r, f.load)
	if err != nil {
		return nil, nil, err
	}
	f.instances, clients = append(f.instances, php), map[*runningPeer]load.Client{}
	c := browser(false)
	defer c.CloseIdleConnections()
	for _, p := range f.withEarlierBuild(peers.Nginx(siteBase), peers.Rondel("Rondel", f.bin), peers.Caddy("Caddy")) {
		if p.Name != siteBase && !f.peers.MatchString(p.Name) {
			continue
		}
		st, err := f.start(ctx, p, peers.Setting{Site: site})
		if errors.Is(err, peers.ErrMissing) {
			f.res.reportMissing(p.Name, err)
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		if err := st.procs[0].Await(ctx, time.Minute, func() error {
			name, cookie, err := readInstance(ctx, c, "http://"+st.addr+"/1k", "")
			if clients[st] = (load.Client{Cookie: cookie, Want: name}); err == nil && p.Rondel && cookie == "" {
				return errors.New("a new client got no cookie")
			}
			return err
		}); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", p.Name, err)
		}
		running = append(running, st)
	}
	return running, clients, nil
}
