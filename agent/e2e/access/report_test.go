package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// finding is what a check says about a request. It is a fault, or only something to count.
type finding struct {
	kind, detail string
	isFault      bool
}

// check sends a request to proxies that serve the site.
type check func(*site, request) finding

// survey counts the findings of a check by kind, and shows the first fault of each kind.
type survey struct {
	t       *testing.T
	proxies []*proxy
	check   check
	counts  map[string]int
}

func newSurvey(t *testing.T, c check, proxies ...*proxy) *survey {
	v := &survey{t: t, proxies: proxies, check: c, counts: map[string]int{}}
	t.Cleanup(func() {
		var text strings.Builder
		for _, kind := range slices.Sorted(maps.Keys(v.counts)) {
			fmt.Fprintf(&text, "\n%7d %s", v.counts[kind], kind)
		}
		t.Log("requests by kind:" + text.String())
	})
	return v
}

func (v *survey) load(s *site) {
	for _, p := range v.proxies {
		p.load(s)
	}
}

func (v *survey) visit(s *site, requests []request) {
	v.proxies[0].backends.install(v.t, s)
	v.load(s)
	for _, r := range requests {
		found := v.check(s, r)
		v.counts[found.kind]++
		switch {
		case v.counts[found.kind] > 1:
		case found.isFault:
			v.t.Error(v.describe(s, r, found))
		case *examples && found.detail != "":
			v.t.Log(v.describe(s, r, found))
		}
	}
}

// describe shows a fault with only the routes and headers that it needs.
func (v *survey) describe(s *site, r request, fault finding) string {
	defer v.load(s)
	remains := func(s *site, r request) bool {
		found := v.check(s, r)
		if found.kind == fault.kind {
			fault = found
		}
		return found.kind == fault.kind
	}
	for _, route := range s.routes[1:] { // the first route of a generated site tells the proxy its root
		smaller := s.without(route)
		if v.load(smaller); remains(smaller, r) {
			s = smaller
		}
	}
	v.load(s)
	for _, header := range r.headers {
		shorter := r
		shorter.headers = slices.DeleteFunc(slices.Clone(r.headers), func(h string) bool { return h == header })
		if remains(s, shorter) {
			r = shorter
		}
	}
	return fmt.Sprintf("%s (%s)\n%v\n%s\nfiles: %s\n%s", fault.kind, s.title, r, fault.detail, s.filesFor(r), s.config())
}

// filesFor lists the files that a request may lead to, with the targets of links.
func (s *site) filesFor(r request) string {
	var files []string
	for _, n := range s.judge(r, response{}, false).names() {
		name := n.way.root + n.file
		if file := s.tree.resolve(name); file != "" && file != name {
			files = append(files, name+" -> "+file)
		} else if file != "" {
			files = append(files, name)
		}
	}
	slices.Sort(files)
	return strings.Join(slices.Compact(files), ", ")
}

// requireShare fails the test if too few requests are of a kind, since it then proves little.
func (v *survey) requireShare(kind string, percent int) {
	total := 0
	for _, n := range v.counts {
		total += n
	}
	if v.counts[kind]*100 < total*percent {
		v.t.Errorf("only %d of %d requests are %q, want %d %%", v.counts[kind], total, kind, percent)
	}
}
