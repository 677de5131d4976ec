package balance

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// LongWait is how long a request has to wait before it counts against its instance.
	LongWait = 3 * time.Second
	// waitMemory is how long it still counts after it has ended.
	waitMemory = 10 * time.Second
	// maxEnded bounds the ended requests of an instance, and maxPages the pages of a service.
	maxEnded, maxPages = 1024, 1024
	// promptDecay is the part of the prompt responses that still counts a second later.
	promptDecay = 0.9
	// excuseTime is how long another proxy's word counts that a page is slow everywhere, unless this one has seen
	// plentyPrompt prompt responses.
	excuseTime, plentyPrompt = 30 * time.Second, 10
)

// Wait is a request that an instance has not answered within a second.
type Wait struct {
	Client uint64 // requests of one client count once
	Page   uint64 // the same for requests that should take about as long
	Since  time.Time
	Counts bool // its route ejects instances

	Move  func()      // sends it to another instance; nil: it has to stay
	Tried []*Instance // it cannot move there

	ended time.Time
}

func (w *Wait) isLong(now time.Time) bool {
	if !w.ended.IsZero() {
		now = w.ended
	}
	return now.Sub(w.Since) >= LongWait
}

// waits has the requests that an instance has left waiting lately.
type waits struct {
	late atomic.Uint64 // responses that came after LongWait

	mu      sync.Mutex // guards the rest
	running map[*Wait]struct{}
	ended   []*Wait // the oldest first
}

// BeginWait adds a request that waits at the instance.
func (b *Backend) BeginWait(w *Wait) {
	b.waits.mu.Lock()
	defer b.waits.mu.Unlock()
	if b.waits.running == nil {
		b.waits.running = map[*Wait]struct{}{}
	}
	b.waits.running[w] = struct{}{}
}

// EndWait ends the wait. A request that was given up, or answered late, is remembered.
func (b *Backend) EndWait(w *Wait, answered bool, now time.Time) {
	b.waits.mu.Lock()
	defer b.waits.mu.Unlock()
	delete(b.waits.running, w)
	if ended := (Wait{Client: w.Client, Page: w.Page, Since: w.Since, Counts: w.Counts, ended: now}); !answered || ended.isLong(now) {
		b.waits.ended = append(b.waits.ended[max(len(b.waits.ended)+1-maxEnded, 0):], &ended)
	}
}

// RecordLate notes that a response has come after LongWait.
func (b *Backend) RecordLate() { b.waits.late.Add(1) }

// recent returns the requests that count against the instance, of those that began after some time.
func (s *waits) recent(after, now time.Time) (all []*Wait) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = slices.DeleteFunc(s.ended, func(w *Wait) bool { return now.Sub(w.ended) > waitMemory })
	all = append(all, s.ended...)
	for w := range s.running {
		all = append(all, w)
	}
	return slices.DeleteFunc(all, func(w *Wait) bool { return !w.Counts || w.Since.Before(after) })
}

// moveAll sends the waiting requests to other instances. It keeps the lock, since Move may not be called after EndWait.
func (s *waits) moveAll(to []*Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for w := range s.running {
		if w.Move != nil && slices.ContainsFunc(to, w.isNewAt) {
			w.Move()
		}
	}
}

func (w *Wait) isNewAt(i *Instance) bool {
	return !slices.ContainsFunc(w.Tried, func(t *Instance) bool { return t.Backend == i.Backend })
}

// page is a kind of request that some instances leave waiting. That says nothing about them unless others answer it
// promptly: a report or a long poll waits everywhere.
type page struct {
	waitsAt map[*Backend]bool // never changes
	fresh   atomic.Int64      // prompt responses of other instances in this second
	prompt  float64           // and in those before
	isKnown bool              // it has been watched for a second, with these instances

	excusedAt time.Time // when another proxy last said that it is slow everywhere
}

// isSlowEverywhere reports whether the page waits at several instances, and is prompt at none.
func (p *page) isSlowEverywhere() bool {
	return p.isKnown && len(p.waitsAt) > 1 && math.Round(p.prompt) == 0
}

// promptResponses returns how many waiting requests the page can prove to be too slow. A few may be long polls that
// ended early, so they yield to another proxy's word.
func (p *page) promptResponses(now time.Time) int {
	if p.prompt < plentyPrompt && now.Sub(p.excusedAt) <= excuseTime {
		return 0
	}
	return int(math.Round(p.prompt))
}

type pages map[uint64]*page

// ComparesPages reports whether RecordPrompt has anything to do, which it has only while a request waits long.
func (b *Backend) ComparesPages() bool { return b.service.pages.Load() != nil }

// RecordPrompt notes that the instance has answered a request within a second.
func (b *Backend) RecordPrompt(of uint64) {
	if all := b.service.pages.Load(); all != nil {
		if p := (*all)[of]; p != nil && !p.waitsAt[b] {
			p.fresh.Add(1)
		}
	}
}

// add notes that a request waits at an instance.
func (all pages) add(w *Wait, at *Backend) {
	if all[w.Page] == nil && len(all) < maxPages {
		all[w.Page] = &page{waitsAt: map[*Backend]bool{}}
	}
	if p := all[w.Page]; p != nil {
		p.waitsAt[at] = true
	}
}

// replacePages begins the next second. A page that now waits at a further instance loses its prompt responses,
// which may have come from there.
func (g *Service) replacePages(next pages) {
	if old := g.pages.Load(); old != nil {
		for id, p := range next {
			was := (*old)[id]
			if was == nil {
				continue
			}
			if p.excusedAt, p.isKnown = was.excusedAt, len(p.waitsAt) <= len(was.waitsAt); p.isKnown {
				p.prompt = promptDecay*was.prompt + float64(was.fresh.Load())
			}
		}
	}
	if len(next) == 0 {
		g.pages.Store(nil)
	} else {
		g.pages.Store(&next)
	}
}
