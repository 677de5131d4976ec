package proxy

import (
	"fmt"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// routeKinds make the nth route of a large configuration.
var routeKinds = map[string]func(r *route.Route, n int){
	"redirects": func(r *route.Route, n int) {
		r.Path, r.Respond = fmt.Sprint("/old/", n), route.Respond{Status: 301, Location: "/new"}
	},
	"logins": func(r *route.Route, n int) {
		r.Host, r.Service, r.BasicAuth.File = fmt.Sprint("h", n, ".test"), "shop", "/htpasswd"
	},
	"files": func(r *route.Route, n int) {
		r.Host, r.Files.Root = fmt.Sprint("h", n, ".test"), fmt.Sprint("/srv/", n)
	},
	"services": func(r *route.Route, n int) {
		r.Path, r.Sticky.Cookie = fmt.Sprint("/s", n), fmt.Sprint("C", n)
	},
}

func manyRoutes(kind string, count int) route.Config {
	cfg := route.Default()
	for n := range count {
		r := route.DefaultRoute(fmt.Sprint("r", n))
		routeKinds[kind](&r, n)
		cfg.Routes = append(cfg.Routes, r)
	}
	return cfg
}

// changer returns a function that changes an instance and a member.
func changer(p *Proxy) func() {
	weight := 0
	return func() {
		weight++
		p.SetInstances([]balance.Info{{Service: "shop", ID: "shop", Member: "a", Addr: "127.0.0.1:1", Weight: weight}})
		p.SetMemberAddresses("a", map[member.ID]route.MemberAddress{"a": {Name: "a"}, "b": {Port: fmt.Sprint(weight)}})
	}
}

func TestSnapshot_changesOfInstancesAndMembersDoNoWorkForRoutes(t *testing.T) { // not parallel: it counts allocations
	for kind := range routeKinds {
		allocations := func(routes int) float64 {
			p := newProxy(t, &setup{cfg: manyRoutes(kind, routes)})
			before := p.snap.Load().routing
			n := testing.AllocsPerRun(20, changer(p))
			if p.snap.Load().routing != before {
				t.Errorf("%s: the routing was built again", kind)
			}
			return n
		}
		if few, many := allocations(10), allocations(1000); many > 2*few {
			t.Errorf("%s: %v allocations with 10 routes, %v with 1,000", kind, few, many)
		}
	}
}

func TestReload_allocatesInProportionToRoutes(t *testing.T) { // not parallel: it counts allocations
	for kind := range routeKinds {
		perRoute := func(routes int) float64 {
			cfg := manyRoutes(kind, routes)
			p := newProxy(t, &setup{cfg: cfg})
			return testing.AllocsPerRun(1, func() {
				if err := p.Reload(cfg); err != nil {
					t.Fatal(err)
				}
			}) / float64(routes)
		}
		if few, many := perRoute(20), perRoute(1000); many > 1.02*few {
			t.Errorf("%s: %.1f allocations for each of 20 routes, %.1f for each of 1,000", kind, few, many)
		}
	}
}

func TestSnapshot_forgetsServicesWithoutRouteAndInstance(t *testing.T) {
	t.Parallel()
	p := newProxy(t, &setup{cfg: manyRoutes("services", 3)})
	expect := func(want int) {
		t.Helper()
		if len(p.services) != want {
			t.Fatalf("services: %v, want %d", p.services, want)
		}
	}
	p.SetInstances([]balance.Info{{Service: "r2", ID: "a", Addr: "127.0.0.1:1"}, {Service: "other", ID: "b", Addr: "127.0.0.1:2"}})
	expect(4)
	if err := p.Reload(manyRoutes("services", 1)); err != nil {
		t.Fatal(err)
	}
	expect(3)
	p.SetInstances(nil)
	expect(1)
}

// BenchmarkRoutes measures a reload of 10,000 routes, and a change of an instance and a member beside them.
func BenchmarkRoutes(b *testing.B) {
	for kind := range routeKinds {
		cfg := manyRoutes(kind, 10_000)
		p := newProxy(b, &setup{cfg: cfg})
		b.Run(kind+"/reload", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := p.Reload(cfg); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(kind+"/change", func(b *testing.B) {
			b.ReportAllocs()
			for change := changer(p); b.Loop(); {
				change()
			}
		})
	}
}
