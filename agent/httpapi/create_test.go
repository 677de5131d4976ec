package httpapi

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

func TestCreate_onceForEachIdempotencyKey(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	var mu sync.Mutex
	var wg sync.WaitGroup
	responses := make(map[string]bool)
	for range 20 {
		wg.Go(func() {
			w := h.do("POST", "/v1/sessions", `{"Attributes":{"a":1}}`, "Idempotency-Key", "k")
			mu.Lock()
			defer mu.Unlock()
			responses[w.Body.String()] = true
			if w.Code != 201 {
				t.Errorf("status %d: %s", w.Code, w.Body)
			}
		})
	}
	wg.Wait()
	if len(responses) != 1 || len(h.engine.recs) != 1 {
		t.Errorf("%d responses, %d sessions, want one of each", len(responses), len(h.engine.recs))
	}
	h.want(h.do("POST", "/v1/sessions", `{"Attributes":{"a":2}}`, "Idempotency-Key", "k"), 409)
	h.newSession(`{"Attributes":{"a":1}}`)
	if len(h.engine.recs) != 2 {
		t.Errorf("%d sessions, want 2", len(h.engine.recs))
	}
}

// Others may know the key, for example from a log. They must not get a session that is in
// use.
func TestCreate_keyDoesNotReturnASessionInUse(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	at := h.want(h.do("POST", "/v1/sessions", ``, "Idempotency-Key", "k"), 201).Header().Get("Location")
	h.want(h.do("PATCH", at, `{"Attributes":{"user":"ada"}}`), 200)
	w := h.want(h.do("POST", "/v1/sessions", ``, "Idempotency-Key", "k"), 409)
	if body := w.Body.String(); !strings.Contains(body, `"idempotency_key_reused"`) || strings.Contains(body, strings.TrimPrefix(at, "/v1/sessions/")) {
		t.Error(body)
	}
}

func TestCreate_retriesUnderTheSameID(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	h.engine.response = &session.Response{Status: session.UnknownOutcome}
	h.want(h.do("POST", "/v1/sessions", ``, "Idempotency-Key", "k"), 504)
	tried := h.engine.lastRequest().ID
	h.engine.response = nil
	w := h.want(h.do("POST", "/v1/sessions", ``, "Idempotency-Key", "k"), 201)
	if !strings.HasSuffix(w.Header().Get("Location"), string(tried)) {
		t.Error("the second try has another id")
	}
}

func TestCreations_expireAndAreLimited(t *testing.T) {
	t.Parallel()
	c := newCreations()
	now := time.Now()
	req := func(n int) *session.Request {
		return &session.Request{Op: session.OpID{byte(n), byte(n >> 8), byte(n >> 16), 1}, ID: session.ID(fmt.Sprint(n))}
	}
	for n := range maxCreations() + 10 {
		if e := c.find(req(n), now); e.id != req(n).ID {
			t.Fatal("a new key belongs to another creation")
		}
	}
	if len(c.byKey) != maxCreations() || len(c.order) != maxCreations() {
		t.Errorf("%d and %d creations, want %d", len(c.byKey), len(c.order), maxCreations())
	}
	again := req(maxCreations())
	again.ID = "other"
	if e := c.find(again, now.Add(creationTime)); e.id == again.ID {
		t.Error("a key was forgotten too early")
	}
	c.find(req(1<<20), now.Add(creationTime+time.Second))
	if len(c.byKey) != 1 {
		t.Errorf("%d creations after their time, want 1", len(c.byKey))
	}
}

// While the first request is unfinished, requests with the same key reach the engine with
// the same id, and count as one operation.
func TestCreations_parallelRequestsHaveOneID(t *testing.T) {
	t.Parallel()
	c := newCreations()
	var started []*session.Request
	start := func(req *session.Request, _ session.Waiter) { started = append(started, req) }
	for _, id := range []session.ID{"a", "b"} {
		c.start(&session.Request{Op: session.OpID{1}, ID: id}, make(responses, 1), start)
	}
	if len(started) != 2 || started[0].ID != "a" || started[1].ID != "a" {
		t.Errorf("started %+v", started)
	}
}
