package acme

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/mholt/acmez/v3/acme"

	"github.com/rondel-project/rondel/agent/internal/option"
)

const (
	pollMissing    = time.Second // between questions to other agents, without a certificate
	pollDue        = time.Minute // the same while one is due, or after a failed order
	pollProcessing = 15 * time.Second
	pollAdvice     = 6 * time.Hour // unless the CA names a time

	// ordererTimeout is how long an agent waits for the agent that orders to begin, and
	// maxOrdering how long for it to finish.
	ordererTimeout = 2 * time.Minute
	maxOrdering    = time.Hour

	// maxRest between certificates stays within Let's Encrypt's five a week.
	maxRest = 72 * time.Hour
	week    = 7 * 24 * time.Hour
)

// host keeps the certificate of one name current. Only its own goroutine uses it.
type host struct {
	m      *Manager
	name   string
	log    hclog.Logger
	client *acme.Client
	progress
}

// progress is what is known about the orders for a name. It outlives a reload, see handover.
type progress struct {
	throttle throttle

	order    *order      // unfinished, or nil
	retry    time.Time   // no order before this
	since    time.Time   // without a certificate, or with one that is due
	failures int         // since the last certificate
	received []time.Time // when the certificates of the last week came

	noAccount bool // the last order failed before it began, because the agent could not register

	advice   acme.RenewalInfo // of the CA, for the current certificate
	adviceAt time.Time        // when to ask for it again

	unconfirmed *bundle // names no CA, and the configured one does not know it
}

func (m *Manager) keepCurrent(ctx context.Context, name string) {
	h := &host{m: m, name: name, log: m.log.With("host", name)}
	h.resume()
	h.throttle.next = m.transport
	h.client = &acme.Client{Directory: m.opt.Directory, UserAgent: "rondel", HTTPClient: &http.Client{Timeout: requestTimeout, Transport: &h.throttle}}
	for ctx.Err() == nil {
		pause := h.advance(ctx)
		h.handOver()
		// While the order runs, or the CA has asked for a pause, the other agents wait too.
		if running := h.order != nil && time.Since(h.order.began) < maxOrdering; !running && !time.Now().Before(h.throttle.until) {
			m.responses.remove(challengeID{ordering, name})
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(pause, pollDue)): // the wall clock may jump
		}
	}
}

// advance does the next step, and returns the time until the one after it.
func (h *host) advance(ctx context.Context) time.Duration {
	if !h.identify(ctx) {
		return pollDue
	}
	old := h.m.current(h.name)
	if !h.m.isOwn(old) { // it is served, but counts as missing
		old = nil
	}
	if left := h.untilDue(ctx, old); left > 0 {
		h.since = time.Time{}
		return left
	}
	if h.since.IsZero() {
		h.since = time.Now()
	}
	if b := h.betterOfPeers(ctx); b != nil {
		h.log.Info("certificate taken over from another agent", "expires", b.cert.Leaf.NotAfter)
		if h.m.isOwn(b) {
			h.install(b)
		} else {
			h.m.install(h.name, b) // an order may have to follow at once
		}
		return 0
	}
	if wait := time.Until(h.retry); wait > 0 {
		return wait
	}
	if h.order == nil && !h.takeTurn(ctx, old) {
		poll := pollDue
		if old == nil && h.failures == 0 {
			poll = pollMissing
		}
		return poll - rand.N(poll/2) // so that two agents do not yield to each other forever
	}
	switch b, err := h.obtain(ctx, old); {
	case err == nil:
		h.log.Info("certificate obtained", "expires", b.cert.Leaf.NotAfter)
		h.install(b)
	case errors.Is(err, errProcessing):
		return pollProcessing
	case ctx.Err() == nil:
		pause := max(h.pauseAfterFailure(), time.Until(h.throttle.until))
		h.retry = time.Now().Add(pause)
		h.log.Error("no certificate from the authority", "directory", option.SecretPath.Hide(h.m.opt.Directory), "again_in", pause.Round(time.Second), "error", h.withoutKey(err))
	}
	return 0
}

// identify finds out whether a certificate that does not name its CA is from the configured one. It asks for renewal
// information, which a CA has only for its own. It reports false if the CA has failed and there is time to ask again.
func (h *host) identify(ctx context.Context) bool {
	b := h.m.current(h.name)
	if b == nil || b.ca != "" || b == h.unconfirmed {
		return true
	}
	switch advice, err := h.client.GetRenewalInfo(ctx, b.cert.Leaf); {
	case err == nil && advice.HasWindow():
		h.m.install(h.name, b.issuedBy(h.m.ca))
	case h.throttle.failed && !errors.Is(err, acme.ErrUnsupported) && time.Now().Before(b.due()):
		return false
	default:
		h.unconfirmed = b
	}
	return true
}

// withoutKey returns the text of an error without the path of the directory, where some CAs have an API key.
func (h *host) withoutKey(err error) string {
	base := strings.TrimSuffix(h.m.opt.Directory, "/directory") // the CA's other URLs begin with it too
	return strings.ReplaceAll(err.Error(), base, option.SecretPath.Hide(base))
}

// untilDue returns the time until a certificate is to be renewed: earlier than usual if the CA
// advises that (RFC 9773), as it does for a revoked one.
func (h *host) untilDue(ctx context.Context, b *bundle) time.Duration {
	if b == nil {
		return 0
	}
	left := func() time.Duration {
		if h.advice.HasWindow() {
			return min(time.Until(b.due()), time.Until(h.advice.SelectedTime))
		}
		return time.Until(b.due())
	}
	if left() > 0 && time.Now().After(h.adviceAt) {
		advice, err := h.client.GetRenewalInfo(ctx, b.cert.Leaf)
		if err != nil {
			h.log.Debug("no renewal information", "error", err)
		} else if !advice.SameWindow(h.advice) {
			h.advice = advice
		}
		pause := pollAdvice
		if advice.RetryAfter != nil {
			pause = min(time.Until(*advice.RetryAfter), 24*time.Hour)
		}
		h.adviceAt = time.Now().Add(pause)
	}
	return left()
}

// takeTurn reports whether this agent is to order now. If so, the others can see that it does.
func (h *host) takeTurn(ctx context.Context, old *bundle) bool {
	peers, now := h.m.opt.Peers, time.Now()
	if peers == nil {
		return true
	}
	urgent := old == nil || h.advice.HasWindow() && now.After(h.advice.SuggestedWindow.End)
	late := urgent && now.Sub(h.since) > ordererTimeout || old != nil && now.After(old.overdue())
	if !late && !peers.IsOrderer() {
		return false
	}
	h.m.responses.add(challengeID{ordering, h.name}, []byte("yes"))
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	_, taken := peers.Response(ctx, ordering, h.name)
	return !taken
}

// betterOfPeers returns the best unexpired certificate of the other agents if it is better than this one's.
func (h *host) betterOfPeers(ctx context.Context) (better *bundle) {
	if h.m.opt.Peers == nil {
		return nil
	}
	old := h.m.current(h.name)
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	for _, text := range h.m.opt.Peers.Bundles(ctx, h.name) {
		switch b, err := parseBundle(text, h.name); {
		case err != nil:
			h.log.Warn("certificate of another agent is invalid", "error", err)
		case time.Now().Before(b.cert.Leaf.NotAfter) && (old == nil || h.m.isBetter(b, old)):
			better, old = b, b
		}
	}
	return better
}

// install serves a new certificate. No order follows soon, even if the certificate is due at
// once: CAs backdate, and clocks can be wrong.
func (h *host) install(b *bundle) {
	now := time.Now()
	h.received = slices.DeleteFunc(h.received, func(at time.Time) bool { return now.Sub(at) > week })
	rest := step(len(h.received), time.Minute, time.Hour, 24*time.Hour, maxRest)
	if now.After(b.due()) {
		rest = maxRest
	}
	if left := b.cert.Leaf.NotAfter.Sub(now); left > 0 {
		rest = min(rest, left/3*2)
	} else {
		h.log.Error("the new certificate has expired already; check this machine's clock", "expired", b.cert.Leaf.NotAfter)
	}
	h.received, h.retry = append(h.received, now), now.Add(rest)
	h.order, h.failures, h.advice, h.adviceAt = nil, 0, acme.RenewalInfo{}, time.Time{}
	h.m.install(h.name, b)
}

// pauseAfterFailure counts a failure. The other type of challenge is tried at once; then the
// pauses grow, since CAs limit failures per hour.
func (h *host) pauseAfterFailure() time.Duration {
	kinds := max(len(h.m.kinds()), 1)
	if h.failures++; h.failures%kinds != 0 {
		return 0
	}
	return step(h.failures/kinds-1, time.Minute, 10*time.Minute, time.Hour, 6*time.Hour)
}

// step returns the nth of some pauses, or the last.
func step(n int, pauses ...time.Duration) time.Duration { return pauses[min(n, len(pauses)-1)] }
