package deploy

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/outcomes"
	"github.com/rondel-project/rondel/api"
)

func TestWorse(t *testing.T) {
	of := func(requests, failed, rejected uint64) outcomes.Counts {
		return outcomes.Counts{Requests: requests, Failed: failed, Rejected: rejected}
	}
	for name, c := range map[string]struct {
		now, old outcomes.Counts
		want     bool
	}{
		"no users":                    {of(0, 0, 0), of(0, 0, 0), false},
		"a quiet site fails":          {of(3, 3, 0), of(2, 0, 0), true},
		"one page of ten fails":       {of(200, 20, 0), of(400, 0, 0), true},
		"just after a rollback":       {of(191, 42, 0), of(1, 0, 0), true},
		"one odd user":                {of(10, 2, 0), of(400, 0, 0), false},
		"rare errors":                 {of(5000, 20, 0), of(9000, 0, 0), false},
		"as bad as before":            {of(200, 70, 0), of(400, 120, 0), false},
		"the fix of a broken version": {of(200, 20, 0), of(400, 400, 0), false},
		"all pages are gone":          {of(50, 0, 50), of(400, 0, 20), true},
		"a scanner":                   {of(200, 0, 60), of(400, 0, 4), false},
	} {
		if why := worse(c.now, c.old); (why != "") != c.want {
			t.Errorf("%s: %q", name, why)
		}
	}
}

func TestWatch_rollsBackOnlyAfterFailedChecks(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]bool{
		"127.0.0.1:8081 is not healthy: connection refused":                             true,
		"web2 does not respond: peer unreachable":                                       false,
		"4 new versions are being checked at this agent, which is the limit; try again": false,
	} {
		t.Run(message, func(t *testing.T) {
			t.Parallel()
			agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(http.StatusServiceUnavailable)
				_ = json.NewEncoder(w).Encode(api.Error{Code: api.CodeUnavailable, Message: message})
			}))
			defer agent.Close()
			client, err := api.NewClient(api.Config{Address: agent.URL})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			c := &Command{watch: time.Minute}
			c.Err = io.Discard
			if !want {
				c.watch = (failedProbes + 1) * watchEvery
			}
			if why := c.watchResponses(t.Context(), target{agent: client.Agent(), node: "web2", id: "shop"}, api.Responses{}); (why != "") != want {
				t.Errorf("it rolls back because of %q", why)
			}
		})
	}
}
