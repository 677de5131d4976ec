package outcomes

import (
	"cmp"
	"slices"
)

const (
	leastBad  = 5    // requests that make a fault
	downRatio = 0.75 // of failures, from which a subject is down
)

// Fault is a subject with too many errors.
type Fault struct {
	Subject
	Share
	// Rejected says that the errors are statuses from 400 to 499.
	Rejected bool
}

// IsDown reports whether the site, or a whole service, fails nearly all requests.
func (f Fault) IsDown() bool { return f.Member == "" && f.Ratio() >= downRatio }

// Judge returns the faults in the rows of all proxies, the gravest first. It names the smallest subject that explains
// the errors, and a larger one only if that is down.
func Judge(rows []Row) (faults []Fault) {
	sums := map[Subject]Counts{}
	for _, r := range rows {
		if sums[r.Subject] = sums[r.Subject].Plus(r.Counts); r.Service == "" {
			sums[Subject{}] = sums[Subject{}].Plus(r.Counts)
		}
	}
	explained := map[Subject]bool{}
	for _, isOfLevel := range []func(Subject) bool{
		func(s Subject) bool { return s.Instance != "" },
		func(s Subject) bool { return s.Service != "" && s.Member == "" },
		func(s Subject) bool { return s.Service == "" && s.Member != "" },
		func(s Subject) bool { return s == Subject{} },
	} {
		var found []Fault
		for s := range sums {
			if !isOfLevel(s) {
				continue
			}
			// An instance's errors also pass a proxy.
			covered := explained[s] || s.Service == "" && explained[Subject{}]
			if f, ok := faultOf(s, sums); ok && (!covered || f.IsDown()) {
				found = append(found, f)
			}
		}
		for _, f := range found {
			if !f.Rejected {
				explained[f.whole()], explained[Subject{}] = true, true
			}
		}
		faults = append(faults, found...)
	}
	slices.SortFunc(faults, func(a, b Fault) int {
		if a.IsDown() != b.IsDown() {
			return cmp.Compare(oneIf(b.IsDown()), oneIf(a.IsDown()))
		}
		return cmp.Or(cmp.Compare(oneIf(a.Rejected), oneIf(b.Rejected)), compare(a.Subject, b.Subject))
	})
	return faults
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// faultOf returns the fault of a subject, if it has one. An instance or a machine must stand out from its peers.
func faultOf(s Subject, sums map[Subject]Counts) (Fault, bool) {
	failures := sums[s].Failures()
	fails := failures.Bad >= leastBad && failures.Ratio() >= NotableFailures
	if s.Member == "" {
		return Fault{Subject: s, Share: failures}, fails
	}
	// The only instance of a service is worth naming. The only proxy is the site.
	if peers := peersOf(s, sums, Counts.Failures); fails && failures.Exceeds(peers) && (peers.Of > 0 || s.Instance != "") {
		return Fault{Subject: s, Share: failures}, true
	}
	rejections, peers := sums[s].Rejections(), peersOf(s, sums, Counts.Rejections)
	rejects := s.Instance != "" && rejections.Bad >= leastBad && rejections.Ratio() >= NotableRejections
	return Fault{Subject: s, Share: rejections, Rejected: true}, rejects && peers.Of > 0 && rejections.Exceeds(peers)
}

// peersOf returns the share of a subject's peers. It leaves out those that stand out themselves, so that two bad
// instances do not excuse each other.
func peersOf(s Subject, sums map[Subject]Counts, share func(Counts) Share) Share {
	all := sums[s.whole()].Minus(sums[s])
	peers := all
	for o, c := range sums {
		if rest := share(all.Minus(c)); o != s && o.Member != "" && o.whole() == s.whole() && rest.Of > 0 && share(c).Exceeds(rest) {
			peers = peers.Minus(c)
		}
	}
	return share(peers)
}
