package acme

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// reloader runs one manager after the other, as the agent does.
type reloader struct {
	t       *testing.T
	current *Manager
	stop    func()
}

func (r *reloader) reload(ca *mockCA, opt Options) {
	opt.Previous = r.current
	r.start(ca.manager(r.t, opt))
}

func (r *reloader) start(m *Manager) {
	if r.stop != nil {
		r.stop()
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = m.Run(ctx) })
	r.current, r.stop = m, func() { cancel(); running.Wait() }
	r.t.Cleanup(r.stop)
}

func TestManager_reloadKeepsPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, r := &mockCA{life: week, limited: "limited.test", dead: "dead.test"}, reloader{t: t}
		r.reload(ca, Options{Hosts: []string{"dead.test", "limited.test"}})
		ca.ordersAfter(2*time.Minute, 6) // the dead name has had both challenges twice
		r.reload(ca, Options{Hosts: []string{"dead.test", "limited.test", "new.test"}})
		ca.ordersAfter(time.Minute, 7)
		r.current = ca.manager(t, Options{Hosts: []string{"dead.test", "limited.test"}, Previous: r.current}) // it never runs
		r.reload(ca, Options{Hosts: []string{"dead.test", "limited.test"}, Email: "ops@shop.test"})
		ca.ordersAfter(time.Minute, 7)
		ca.ordersAfter(30*time.Minute, 9) // the pause ends, and the next one is longer

		r.reload(ca, Options{})
		r.reload(ca, Options{Hosts: []string{"dead.test"}})
		ca.ordersAfter(time.Second, 11)
		other := &mockCA{life: week, directory: "https://other.test/"}
		r.reload(other, Options{Hosts: []string{"dead.test"}})
		other.ordersAfter(time.Second, 2)
	})
}

func TestManager_reloadKeepsAnUnfinishedOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, r := &mockCA{life: week, processing: 10 * time.Minute}, reloader{t: t}
		r.reload(ca, Options{})
		ca.ordersAfter(time.Minute, 1)
		r.reload(ca, Options{Email: "ops@shop.test"})
		ca.ordersAfter(time.Hour, 1, r.current)
	})
}

func TestManager_keepsACertificateThatCameDuringAReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, r := &mockCA{life: week, processing: time.Minute}, reloader{t: t}
		r.reload(ca, Options{})
		next := ca.manager(t, Options{Previous: r.current})
		ca.ordersAfter(2*time.Minute, 1, r.current)
		r.start(next)
		ca.ordersAfter(time.Hour, 1, next)
	})
}

type rejectingCA struct{}

func (rejectingCA) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.WriteHeader(http.StatusForbidden)
	return w.Result(), nil
}

func TestManager_correctedAccountEndsThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, r := &mockCA{life: week}, reloader{t: t}
		wrong := ca.manager(t, Options{Email: "ops@invalid"})
		wrong.transport = &http.Transport{}
		wrong.transport.RegisterProtocol("https", rejectingCA{})
		r.start(wrong)
		ca.ordersAfter(20*time.Minute, 0)
		r.reload(ca, Options{Email: "ops@invalid"})
		ca.ordersAfter(time.Second, 0)
		r.reload(ca, Options{Email: "ops@shop.test"})
		ca.ordersAfter(time.Second, 1, r.current)
	})
}
