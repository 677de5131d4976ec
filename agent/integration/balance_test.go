package agent_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/api"
)

// balanceOf asks an agent how the clients of the shop are spread.
func balanceOf(t *testing.T, a *agenttest.Local) api.ServiceBalance {
	t.Helper()
	b, err := a.Frontend.Balance(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func saysBecause(b api.ServiceBalance, text string) bool {
	return slices.ContainsFunc(b.Reasons, func(r string) bool { return strings.Contains(r, text) })
}

// After an instance has returned, its clients are at the others. The balance says so at every
// agent. Evening out moves as many as are too many, with their sessions, and those in use only
// if all are to move.
func TestBalance_explainsAndEvensOut(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 3)
	began := time.Now()
	s.await(t, "the first instances are there for more than a second", func() bool { return time.Since(began) > 3*time.Second })
	back := s.shops[0]
	back.feels(t, "critical")
	s.everywhere(t, "it is out", back, false)
	const clients = 90
	cookies := make([]string, clients)
	for i := range cookies {
		a := s.agents[i%3]
		cookies[i], _ = s.client(t, a)
		if r, _ := s.ask(t, a, fmt.Sprintf("/put?%d", i), cookies[i]); r.status != 200 {
			t.Fatalf("put: %d %s", r.status, r.body)
		}
	}
	back.feels(t, "passing")
	s.everywhere(t, "it is back", back, true)
	for _, a := range s.agents {
		b := balanceOf(t, a)
		if b.Even || b.Clients < clients*9/10 || b.Clients > clients*11/10 || len(b.Silent) > 0 || !saysBecause(b, "shop1 has 0 of") || !saysBecause(b, "it is available since") {
			t.Errorf("%+v", b)
		}
	}
	// where returns at which shops the clients are, and what moved.
	where := func() (at map[string]int, moved int) {
		at = map[string]int{}
		for i, cookie := range cookies {
			r, changed := s.ask(t, s.agents[(i+1)%3], "/get", cookie)
			if r.status != 200 || !strings.Contains(r.body, fmt.Sprintf(`"cart":"%d"`, i)) {
				t.Fatalf("client %d lost its session: %d %s", i, r.status, r.body)
			}
			if at[r.shop]++; len(changed) == 1 {
				cookies[i], moved = changed[0].Value, moved+1
			}
		}
		return at, moved
	}
	evenOut := func(all bool) {
		if _, err := s.agents[1].Frontend.EvenOut(t.Context(), "shop", all); err != nil {
			t.Fatal(err)
		}
	}
	evenOut(false)
	if at, moved := where(); moved > 0 {
		t.Errorf("%d clients in use were moved: %v", moved, at)
	}
	evenOut(true)
	at, moved := where()
	if moved < 20 || moved > 40 || at["shop1"] != moved || at["shop2"] < 20 || at["shop3"] < 20 {
		t.Errorf("%d clients moved: %v", moved, at)
	}
	if now, again := where(); again > 0 {
		t.Errorf("%d clients moved again: %v", again, now)
	}
}

// One client that sends most requests is the reason for the load of its instance.
func TestBalance_namesAHeavyClient(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, 2)
	var all []string
	for range 10 {
		cookie, _ := s.client(t, s.agents[0])
		all = append(all, cookie)
	}
	// The requests that waited for the site count too, and their number varies.
	for i := range 300 + 10*int(balanceOf(t, s.agents[1]).Requests) {
		cookie := all[0]
		if i < len(all) {
			cookie = all[i]
		}
		if r, _ := s.ask(t, s.agents[i%2], "/", cookie); r.status != http.StatusOK {
			t.Fatal(r.status)
		}
	}
	if b := balanceOf(t, s.agents[1]); !b.Even || !saysBecause(b, "one client sends 9") && !saysBecause(b, "one client sends 100%") {
		t.Errorf("%+v", b)
	}
}
