package gate

import (
	"errors"

	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Doubts returns those of a target's missing files that a rule would cover which the request has not passed. An instance
// must not get the request until it is known whether it has these.
func (g *Gate) Doubts(t *resolve.Target) (doubts []resolve.Place, err error) {
	for _, p := range t.Missing {
		if p.IsFixed = isLikelyAPage(p); p.MayBeLink && len(p.Route.Hide) > 0 || g.covers(p, t.Query) && !g.coversAnyIndex(p, t.Query) {
			p.Top = topOf(p)
			doubts = append(doubts, p)
		}
	}
	if g.Site.Excess() != route.NoExcess {
		return nil, &Refusal{Reason: TooMuchWork}
	}
	return doubts, nil
}

// covers reports whether the request would be refused for a place, or would have to pass more.
func (g *Gate) covers(p resolve.Place, query []byte) bool {
	checks, passed, logins, hasLogin := g.Checks, g.passed, g.logins, g.hasLogin
	g.Checks = noMore{}
	err := g.decide(&resolve.Target{Query: query, Places: []resolve.Place{p}})
	g.Checks, g.passed, g.logins, g.hasLogin = checks, passed, logins, hasLogin
	return err != nil
}

// noMore is Checks that no request passes.
type noMore struct{}

var errMore = errors.New("the request has not passed this rule")

func (noMore) Count(*route.Entry) error               { return errMore }
func (noMore) CheckPassword(*route.Entry) error       { return errMore }
func (noMore) Ask(*route.Entry, string, []byte) error { return errMore }
