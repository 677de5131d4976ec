package access

import (
	"cmp"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

const requestsPerSite = 150

// The kinds of ordinary requests.
const (
	served    = "served"
	refused   = "refused"
	unmatched = "neither served nor refused"
)

// inEachCluster runs a test with one agent, and with two of which only the other has the site.
func inEachCluster(t *testing.T, test func(t *testing.T, size int)) {
	t.Run("one agent", func(t *testing.T) { test(t, 1) })
	if runtime.GOOS == "linux" { // the agents tell their disks apart by /proc
		t.Run("two agents", func(t *testing.T) { test(t, 2) })
	}
}

// visitGenerated visits the usual number of sites, or those that the flags select.
func (v *survey) visitGenerated(usual uint64) {
	count := cmp.Or(*seeds, usual)
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		s := generateSite(v.t, seed)
		v.visit(s, generateRequests(s, seed, requestsPerSite))
	}
	if count >= 8 { // a single site may be all open or all closed
		v.requireShare(served, 25)
		v.requireShare(refused, 10)
	}
}

// If a client gets a file or runs a script, no rule refuses that client any name of it.
func TestRules_holdForWhatIsServed(t *testing.T) {
	inEachCluster(t, func(t *testing.T, size int) {
		p := startProxy(t, program(), startBackends(t), size)
		newSurvey(t, p.checkRules, p).visitGenerated(map[int]uint64{1: 34, 2: 12}[size])
	})
}

func (p *proxy) checkRules(s *site, r request) finding {
	e := s.judge(r, p.send(r), p.isRemote())
	if found := e.verdict(); found.isFault || e.got.file == "" {
		return found
	}
	// The direct request shows a rule that the model lacks, and one that it only imagines.
	direct := r.at(strings.TrimPrefix(e.got.file, siteRoot), r.query)
	if e.got.hasQuery {
		direct.query = e.got.query
	}
	if direct.target() != r.target() && isBelow(e.got.file, siteRoot) {
		if found := s.judge(direct, p.send(direct), p.isRemote()).verdict(); found.isFault {
			found.detail = fmt.Sprintf("the direct request %s %s", direct.target(), found.detail)
			return found
		}
	}
	return finding{kind: served}
}

// verdict compares a response with the model.
func (e exchange) verdict() finding {
	fault := func(kind string, detail any) finding {
		return finding{kind, fmt.Sprintf("gets %v, but %v", e.got, detail), true}
	}
	switch {
	case e.got.isServed():
		if rule, ok := e.forbidden(); ok {
			return fault("served despite "+e.kind(rule), rule)
		}
		if !e.isExplained() {
			return fault("served in an unknown way", "no option leads there")
		}
		return finding{kind: served}
	case e.got.isRefusal():
		if _, ok := e.refusable(e.got.status); !ok {
			return fault("refused without a rule", "no rule for any of its names gives that status")
		}
		return finding{kind: refused}
	}
	return finding{kind: unmatched}
}
