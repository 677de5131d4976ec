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

	index atomic.Pointer[index]

	mu       sync.Mutex // guards all below
	files    []*loadedPair
	obtained []*loadedPair // those that are not from files
}

// New returns a store without a certificate. It starts nothing.
func New(log hclog.Logger) *Store {
	s := &Store{log: log.Named("certificates")}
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

// Get implements the GetCertificate of tls.Config.
func (s *Store) Get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return s.index.Load().find(hello)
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
	if left <= 0 {
		s.log.Error("certificate has expired, clients refuse it; renew it", "source", e.source, "names", e.names, "expired", e.cert.Leaf.NotAfter)
		return
	}
	s.log.Warn("certificate expires soon; renew it", "source", e.source, "names", e.names, "expires", e.cert.Leaf.NotAfter)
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

// Status describes all certificates, the default first.
func (s *Store) Status() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []Status
	for _, l := range slices.Concat(s.files, s.obtained) {
		st := Status{Source: l.source, Names: l.names, Issuer: l.cert.Leaf.Issuer.String(), Expires: l.cert.Leaf.NotAfter, Life: l.life()}
		if l.problem != nil {
			st.Problem = l.problem.Error()
		}
		out = append(out, st)
	}
	return out
}
