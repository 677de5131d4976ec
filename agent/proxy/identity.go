package proxy

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// identities are the identity headers that a route removes for the sake of others, because the application behind
// those may also get this one's requests. Authorization is the exception: applications verify it themselves.
type identities struct {
	byHost    route.Neighbours[string]
	byService map[string][]string
}

func identitiesOf(routes []route.Route) *identities {
	all := &identities{byService: map[string][]string{}}
	for i := range routes {
		r := &routes[i]
		for _, name := range r.IdentityHeaders() {
			if strings.EqualFold(name, "authorization") {
				continue
			}
			all.byHost.Add(r, name)
			if !slices.Contains(all.byService[r.Service], name) {
				all.byService[r.Service] = append(all.byService[r.Service], name)
			}
		}
	}
	return all
}

// without returns a block that removes the identity headers from a route's requests.
func (all *identities) without(r *route.Route) *route.Headers {
	h := &route.Headers{Request: option.Map{}}
	for _, name := range slices.Concat(r.IdentityHeaders(), all.byHost.Of(r), all.byService[r.Service]) {
		h.Request[name] = ""
	}
	return h
}
