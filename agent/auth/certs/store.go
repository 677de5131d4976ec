package certs

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/beat"
)

const (
	checkEvery = time.Second
	// warnAhead is how long before the end of a certificate the daily warnings begin, at most.
	warnAhead = 14 * 24 * time.Hour
	warnEvery = 24 * time.Hour
)

// Store has all certificates of a listener. Its methods may be called from any goroutine.
type Store struct {
	log hclog.Logger

	index       atomic.Pointer[index]
	awaits      atomic.Bool // see SetAwaiting
	placeholder func() (*tls.Certificate, error)

	mu       sync.Mutex // guards all below
	files    []*loadedPair
	obtained []*loadedPair // those that are not from files
}

// New returns a store without a certificate. It starts nothing.
func New(log hclog.Logger) *Store {
	s := &Store{log: log.Named("certificates"), placeholder: sync.OnceValues(newPlaceholder)}
	s.index.Store(newIndex(nil))
	return s
}

// Prepare reads pairs of files, also unchanged ones, and returns a function that uses them
// instead of the present ones. The first pair is the default. The error names every pair
// that is not valid.
func (s *Store) Prepare(pairs []Pair) (commit func(), err error) {
	var errs []error
	next := make([]*loadedPair, 0, len(pairs))
	for _, p := range pairs {
		l := &loadedPair{Pair: p}
		if l.read(true); l.problem != nil {
			errs = append(errs, l.problem)
		}
		next = append(next, l)
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, l := range next {
			if at := slices.IndexFunc(s.files, func(o *loadedPair) bool { return o.Pair == l.Pair }); at >= 0 {
				l.warned = s.files[at].warned
			}
		}
		s.files = next
		s.publishLocked()
	}, nil
}

// SetObtained replaces the certificates from a source other than files. Those from files
// come first.
func (s *Store) SetObtained(source string, list []*tls.Certificate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.obtained = nil
	for _, c := range list {
		e := newEntry(c, source)
		if len(e.names) > 0 {
			e.source += " " + e.names[0]
		}
		s.obtained = append(s.obtained, &loadedPair{entry: e})
	}
	s.publishLocked()
}

func (s *Store) publishLocked() {
	var all []*entry
	for _, l := range slices.Concat(s.files, s.obtained) {
		all = append(all, l.entry)
	}
	s.index.Store(newIndex(all))
}

// SetAwaiting says whether certificates are being obtained. If so, clients get a self-signed one while
// the store has no other.
func (s *Store) SetAwaiting(on bool) { s.awaits.Store(on) }

// Get implements the GetCertificate of tls.Config.
func (s *Store) Get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	cert, err := s.index.Load().find(hello, time.Now())
	if err != nil && s.awaits.Load() {
		return s.placeholder()
	}
	return cert, err
}

// Run calls Refresh every second until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	tick := time.NewTimer(0)
	defer tick.Stop()
	for {
		tick.Reset(beat.Next(checkEvery))
		s.Refresh(time.Now())
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// Refresh reads changed files, and warns of certificates that expire.
func (s *Store) Refresh(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed := false
	for _, l := range s.files {
		changed = s.refreshLocked(l) || changed
		s.warnLocked(l.entry, &l.warned, now)
	}
	for _, e := range s.obtained {
		s.warnLocked(e.entry, &e.warned, now)
	}
	if changed {
		s.publishLocked()
	}
}

// refreshLocked reads a pair again if its files have changed. Certificate and key are seldom
// replaced at the same moment, so a problem is logged only if it is still there the next
// time.
func (s *Store) refreshLocked(l *loadedPair) (changed bool) {
	before := l.problem
	changed = l.read(false)
	switch {
	case l.problem == nil && changed:
		s.log.Info("certificate renewed", "cert_file", l.Cert, "names", l.names, "expires", l.cert.Leaf.NotAfter)
		l.warned = time.Time{}
	case l.problem == nil:
	case before == nil || before.Error() != l.problem.Error():
		l.logged = false
	case !l.logged:
		l.logged = true
		s.log.Error("certificate cannot be renewed, the previous one is still used; install a certificate with its key, no reload is needed",
			"cert_file", l.Cert, "key_file", l.Key, "expires", l.cert.Leaf.NotAfter, "error", l.problem)
	}
	return changed
}

func (s *Store) warnLocked(e *entry, warned *time.Time, now time.Time) {
	left := e.cert.Leaf.NotAfter.Sub(now)
	if left > WarnAhead(e.life()) || now.Sub(*warned) < warnEvery {
		return
	}
	*warned = now
	switch {
	case left > 0:
		s.log.Warn("certificate expires soon; renew it", "source", e.source, "names", e.names, "expires", e.cert.Leaf.NotAfter)
	case e.status().IsReplaced(s.statusLocked(), now):
		s.log.Warn("certificate has expired, clients get a valid one instead", "source", e.source, "names", e.names, "expired", e.cert.Leaf.NotAfter)
	default:
		s.log.Error("certificate has expired, clients refuse it; renew it", "source", e.source, "names", e.names, "expired", e.cert.Leaf.NotAfter)
	}
}

func (e *entry) life() time.Duration { return e.cert.Leaf.NotAfter.Sub(e.cert.Leaf.NotBefore) }

// WarnAhead returns how long before its end a certificate with that lifetime expires soon.
func WarnAhead(life time.Duration) time.Duration { return min(warnAhead, life/4) }

// Status describes one certificate.
type Status struct {
	Source string   // its file, or the part of the agent that has obtained it
	Names  []string // for which it is valid
	Issuer string   // as the certificate names it
	// OtherCA says that it was obtained by ACME, and is not known to be from the configured CA. The store does not set it.
	OtherCA bool
	Expires time.Time
	Life    time.Duration // from its issue to Expires
	Problem string        // why the present files are not used; "": they are
}

// Describe returns the status of a certificate that is in no store.
func Describe(cert *tls.Certificate, source string) Status { return newEntry(cert, source).status() }

func (e *entry) status() Status {
	return Status{Source: e.source, Names: e.names, Issuer: e.cert.Leaf.Issuer.String(), Expires: e.cert.Leaf.NotAfter, Life: e.life()}
}

func (c Status) isValid(now time.Time) bool { return isBetween(now, c.Expires.Add(-c.Life), c.Expires) }

// IsReplaced reports whether the certificate is outside its dates, and clients get a valid one of the others for each of its names.
func (c Status) IsReplaced(others []Status, now time.Time) bool {
	isLeft := func(name string) bool {
		return !slices.ContainsFunc(others, func(o Status) bool {
			return o.isValid(now) && (slices.Contains(o.Names, name) || slices.Contains(o.Names, wildcardFor(name)))
		})
	}
	return !c.isValid(now) && len(c.Names) > 0 && !slices.ContainsFunc(c.Names, isLeft)
}

// Status describes all certificates, the default first.
func (s *Store) Status() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.statusLocked()
}

func (s *Store) statusLocked() []Status {
	var out []Status
	for _, l := range slices.Concat(s.files, s.obtained) {
		st := l.status()
		if l.problem != nil {
			st.Problem = l.problem.Error()
		}
		out = append(out, st)
	}
	return out
}
