package balance

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

// An instance is stuck if it leaves nearly all requests waiting, for several clients, while its siblings answer.

const (
	// waitingPerAnswer is how many clients have to wait for each request that was answered in the last answerSeconds.
	waitingPerAnswer, answerSeconds = 3, 3
	// manyRequests are more than a few slow reports, if the instance answers its probe and was not stuck lately.
	// Each client adds at most requestsPerClient.
	manyRequests, requestsPerClient = 6, 2
	// stuckSeconds is how long that has to last. Meanwhile the other proxies can say what speaks for the instance.
	stuckSeconds = 5
	// returnPause is how long evidence is ignored after a return, since other proxies may still report the old one.
	returnPause = 5 * time.Second
	// probePause is the least time between a probe that was answered and the next one.
	probePause = 5 * time.Second
	// stayOut is by how much each review prolongs the ejection of an instance that is silent, or for which clients wait.
	stayOut = 2 * time.Second
)

// Delays is what one proxy, or several, know of the requests that an instance leaves waiting.
type Delays struct {
	Waiting  uint64 // clients
	Requests uint64 // of those
	Clients  uint64 // has a bit for each client, so that a client at many proxies does not pass for several
	Answered uint64 // requests, lately and within LongWait
	Excused  uint64 // has a bit for each of its pages that is slow everywhere
	IsStuck  bool   // is the proxy's verdict
}

func (d Delays) plus(o Delays) Delays {
	return Delays{
		Waiting: d.Waiting + o.Waiting, Requests: d.Requests + o.Requests, Clients: d.Clients | o.Clients,
		Answered: d.Answered + o.Answered, Excused: d.Excused | o.Excused,
	}
}

func bitOf(n uint64) uint64 { return 1 << (n % 64) }

func (d Delays) areTooMany() bool {
	return bits.OnesCount64(d.Clients) >= severalClients && d.Waiting >= waitingPerAnswer*d.Answered
}

// review is the state of an instance between two calls of Review, which alone uses the plain fields.
type review struct {
	answers  [answerSeconds]uint64 // their total in each of the last seconds, the oldest first
	seconds  int                   // for which it has had too many delays
	returned time.Time
	isOut    bool // it is ejected for being stuck
	probedAt time.Time

	isProbing, isSilent, isUnknown atomic.Bool // see Probed
	delays                         atomic.Pointer[Delays]
}

// Delays returns what the last review has found at this proxy.
func (b *Backend) Delays() Delays {
	if d := b.review.delays.Load(); d != nil {
		return *d
	}
	return Delays{}
}

// Reviewer does what a review cannot do itself.
type Reviewer interface {
	// OthersDelays returns what each other proxy has published of an instance.
	OthersDelays(*Instance) []Delays
	// Probe starts a request of the proxy's own, and calls Probed with its result. Silence counts only if the sibling
	// answers the same request, unless that is nil.
	Probe(i, sibling *Instance)
	// OnStuck is called when an instance is ejected for some time.
	OnStuck(*Instance, time.Duration)
}

// Probed takes the result of Reviewer.Probe. If that is not known, the last one stands.
func (b *Backend) Probed(isSilent, isKnown bool) {
	if isKnown {
		b.review.isSilent.Store(isSilent)
	}
	b.review.isUnknown.Store(!isKnown)
	b.review.isProbing.Store(false)
}

// Review ejects the instances that are stuck, and moves the requests that wait for an instance whose check fails.
// One goroutine calls it once a second. o is nil if no route ejects the service's instances.
func (g *Service) Review(o *route.Outlier, by Reviewer, now time.Time) {
	g.mu.Lock()
	all := g.members
	g.mu.Unlock()
	if len(all) < 2 {
		o = nil
	}
	waiting, awaited := make([][]*Wait, len(all)), pages{}
	for n, i := range all {
		waiting[n] = i.waits.recent(i.review.returned, now)
		for _, w := range waiting[n] {
			if o != nil && w.isLong(now) {
				awaited.add(w, i.Backend)
			}
		}
	}
	g.replacePages(awaited)
	for n, i := range all {
		var others Delays
		for _, d := range by.OthersDelays(i) {
			others = others.plus(d)
		}
		awaited.excuse(waiting[n], others.Excused, now)
		d := i.weigh(waiting[n], awaited, now)
		if o != nil {
			i.judge(d.plus(others), o, by, now)
			i.probeIfDue(waiting[n], d, all, by, now)
		} else {
			d, i.review.isOut, i.review.seconds = Delays{}, false, 0
			i.review.isSilent.Store(false)
		}
		if d.IsStuck = i.review.isOut || i.review.seconds >= stuckSeconds; d != i.Delays() {
			i.review.delays.Store(&d)
		}
		// An instance that is only stuck keeps its requests. It would finish those that have moved too, and save their
		// sessions over what the users have done meanwhile.
		if hasFailed := !i.IsUsable() && !i.Maintenance; hasFailed && !slices.ContainsFunc(all, (*Instance).isSilentButIn) {
			i.waits.moveAll(slices.DeleteFunc(slices.Clone(all), func(to *Instance) bool { return !to.replaces(i, now) }))
		}
	}
}

// replaces reports whether the instance could take the requests of another one.
func (i *Instance) replaces(other *Instance, now time.Time) bool {
	return i.Backend != other.Backend && i.TakesNewClients() && !i.LastResort && !i.isAvoided(now)
}

// isSilentButIn reports whether a moved request could end up at an instance that is about to be ejected.
func (i *Instance) isSilentButIn() bool {
	return i.review.isSilent.Load() && !i.review.isOut && i.IsUsable()
}

// weigh returns this proxy's evidence. A client counts if a sibling has answered one request for the same page
// promptly. An unanswered probe counts like several clients, and lets all others count.
func (i *Instance) weigh(waiting []*Wait, awaited pages, now time.Time) Delays {
	d, isSilent := Delays{Answered: i.countAnswers()}, i.review.isSilent.Load()
	if isSilent {
		d.Waiting, d.Requests, d.Clients = severalClients, manyRequests, 1<<severalClients-1
	}
	counted, clientsOf := map[uint64]int{}, map[*page]int{}
	for _, w := range waiting {
		p, isPromptElsewhere := awaited[w.Page], false
		if p != nil && w.isLong(now) {
			if p.isSlowEverywhere() {
				d.Excused |= bitOf(w.Page)
			}
			isPromptElsewhere = clientsOf[p] < p.promptResponses(now)
		}
		if !isPromptElsewhere && !isSilent || counted[w.Client] == requestsPerClient {
			continue
		}
		if counted[w.Client]++; counted[w.Client] == 1 {
			clientsOf[p]++
			d.Waiting, d.Clients = d.Waiting+1, d.Clients|bitOf(w.Client)
		}
		d.Requests++
	}
	return d
}

// excuse notes the pages of some requests that other proxies find slow everywhere.
func (all pages) excuse(waiting []*Wait, excused uint64, now time.Time) {
	for _, w := range waiting {
		if p := all[w.Page]; p != nil && w.isLong(now) && excused&bitOf(w.Page) != 0 {
			p.excusedAt = now
		}
	}
}

// countAnswers returns how many requests were answered within LongWait in the last answerSeconds.
func (i *Instance) countAnswers() uint64 {
	late, total := i.waits.late.Load(), uint64(0) // first, since it is raised last
	for class := 1; class < len(i.Responses); class++ {
		total += i.Responses[class].Load()
	}
	r := &i.review
	total -= late
	oldest := r.answers[0]
	copy(r.answers[:], r.answers[1:])
	r.answers[answerSeconds-1] = total
	return total - min(oldest, total)
}

// judge ejects the instance by the evidence of all proxies, keeps it out, or notes its return.
func (i *Instance) judge(d Delays, o *route.Outlier, by Reviewer, now time.Time) {
	switch r := &i.review; {
	case r.isOut && (r.isSilent.Load() || r.isProbing.Load()):
		r.probedAt = now // probePause then outlasts stayOut
		fallthrough
	case r.isOut && d.Waiting > 0: // those clients move only with their next request
		if until := now.Add(stayOut); !i.isEjected(until) {
			i.keepOut(until)
		}
	case r.isOut && !i.isEjected(now):
		r.isOut, r.seconds, r.returned = false, 0, now
	case r.isOut, now.Sub(r.returned) <= returnPause:
	case !d.areTooMany() || !i.IsUsable():
		r.seconds = 0
	case d.Requests < manyRequests && now.Sub(r.returned) > o.MaxEject:
		r.seconds = min(r.seconds+1, stuckSeconds-1)
	default:
		if r.seconds++; r.seconds < stuckSeconds {
			return
		}
		if length := i.service.eject(i, o, now); length > 0 || i.isEjected(now) {
			r.isOut, r.probedAt = true, time.Time{}
			i.service.wakeQueue()
			by.OnStuck(i, length)
		}
	}
}

// probeIfDue starts a probe if its silence would make the instance stuck, or keep it out.
func (i *Instance) probeIfDue(waiting []*Wait, d Delays, all []*Instance, by Reviewer, now time.Time) {
	r := &i.review
	var sibling *Instance
	switch {
	case r.isProbing.Load():
		return
	case r.isSilent.Load(): // until it answers
	case now.Sub(r.probedAt) < probePause:
		return
	case r.isOut, r.seconds >= stuckSeconds-1: // where a few requests wait, judge stops there until a probe is silent
		sibling = i.bestSibling(all, by, now)
	case !i.IsUsable(): // it gets no requests anyway
		return
	case uint64(len(waiting))+severalClients < waitingPerAnswer*d.Answered: // its answers would outweigh its silence
		return
	case !slices.ContainsFunc(waiting, func(w *Wait) bool { return w.Since.After(r.probedAt) || r.isUnknown.Load() }): // a long poll costs one result at most
		return
	default:
		sibling = i.bestSibling(all, by, now)
	}
	if sibling != nil || r.isSilent.Load() {
		r.probedAt = now
		r.isProbing.Store(true)
		by.Probe(i, sibling)
	}
}

// bestSibling returns the instance that is most likely to answer a probe, or nil. Several members may have
// registered one process, so without traffic one of the same member is the best guess. Clients that wait at any
// proxy count against an instance, since it may be frozen too.
func (i *Instance) bestSibling(all []*Instance, by Reviewer, now time.Time) (best *Instance) {
	most := math.Inf(-1)
	for _, o := range all {
		waiting := o.Delays().Waiting
		for _, d := range by.OthersDelays(o) {
			waiting += d.Waiting
		}
		score := 2*(float64(o.Delays().Answered)-float64(waiting)) + rand.Float64()
		if o.Member == i.Member {
			score++
		}
		if o.Backend != i.Backend && o.IsUsable() && !o.isAvoided(now) && score > most {
			best, most = o, score
		}
	}
	return best
}
