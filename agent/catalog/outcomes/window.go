package outcomes

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

const (
	// Steps is how many calls of Window.Add count. They are a second apart.
	Steps = 20
	// maxInstances is how many instances one proxy publishes, so that its record is broadcast.
	maxInstances = 6
	// MaxRows is the most that Window.Publish returns: instances, their services and the proxy.
	MaxRows = 2*maxInstances + 1
)

// Window has one proxy's counts of the last seconds. The zero value is ready to use.
type Window struct {
	totals map[Subject]Counts
	steps  [Steps][]Row
	next   int
}

// Add takes the totals of the proxy and of its instances.
func (w *Window) Add(totals []Row) {
	step, before := w.steps[w.next][:0], w.totals
	w.totals = make(map[Subject]Counts, len(totals))
	for _, r := range totals {
		w.totals[r.Subject] = r.Counts
		if more := r.Minus(before[r.Subject]); more.Requests > 0 { // a deployment resets an instance's totals
			step = append(step, Row{r.Subject, more})
		}
	}
	w.steps[w.next], w.next = step, (w.next+1)%Steps
}

// Clear empties the window.
func (w *Window) Clear() { w.steps = [Steps][]Row{} }

// Recent returns the counts in the window.
func (w *Window) Recent() map[Subject]Counts {
	sums := map[Subject]Counts{}
	for _, step := range w.steps {
		for _, r := range step {
			sums[r.Subject] = sums[r.Subject].Plus(r.Counts)
		}
	}
	return sums
}

// current returns the counts that describe the present, also those of each service. A subject has recovered if more
// requests have passed since its last failure than chance explains. Then only those count.
func (w *Window) current() map[Subject]Counts {
	sinceFailure := map[Subject]Counts{}
	for i := range Steps {
		for _, r := range w.steps[(w.next+i)%Steps] { // the oldest first
			if sinceFailure[r.Subject] = sinceFailure[r.Subject].Plus(r.Counts); r.Failed > 0 {
				delete(sinceFailure, r.Subject)
			}
		}
	}
	sums := map[Subject]Counts{}
	for s, c := range w.Recent() {
		if passed := sinceFailure[s]; passed.Requests >= leastBad && c.Minus(passed).Failures().Exceeds(passed.Failures()) {
			c = passed
		}
		if sums[s] = sums[s].Plus(c); s.Instance != "" {
			sums[s.whole()] = sums[s.whole()].Plus(c)
		}
	}
	return sums
}

// looksBad reports whether counts of one proxy could be part of a fault.
func (r Row) looksBad() bool {
	return r.Failures().Ratio() >= NotableFailures/2 || r.Instance != "" && r.Rejections().Ratio() >= NotableRejections/2
}

// Publish returns the rows that the other members need. others is what they have published: a share would seem
// too high if only the proxies with errors counted.
func (w *Window) Publish(self member.ID, others []Row) (rows []Row) {
	recent, asked := w.current(), map[Subject]bool{}
	for _, r := range others {
		if r.looksBad() {
			asked[r.Subject], asked[r.whole()] = true, true
		}
	}
	for s, c := range recent {
		if r := (Row{s, c}); s.Instance != "" && (asked[s] || r.looksBad()) {
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(b.Failed, a.Failed), cmp.Compare(b.Rejected, a.Rejected), compare(a.Subject, b.Subject))
	})
	rows = rows[:min(len(rows), maxInstances)]
	var services []Subject
	for _, r := range rows {
		services = append(services, r.whole())
	}
	for s := range recent {
		if s.Member == "" && asked[s] {
			services = append(services, s)
		}
	}
	slices.SortFunc(services[len(rows):], compare)
	for _, s := range services {
		if r := (Row{s, recent[s]}); len(rows) < MaxRows-1 && !slices.Contains(rows, r) {
			rows = append(rows, r)
		}
	}
	if own := (Row{Subject{Member: self}, recent[Subject{Member: self}]}); own.Requests > 0 && (asked[Subject{}] || own.looksBad()) {
		rows = append(rows, own)
	}
	return rows
}

func compare(a, b Subject) int {
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Member, b.Member), cmp.Compare(a.Instance, b.Instance))
}
