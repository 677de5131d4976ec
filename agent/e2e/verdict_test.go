package e2e

import (
	"net/http"
	"strings"
	"testing"
)

const metrics = "/v1/agent/metrics?format=prometheus"

// All checks pass throughout. Only the responses to users show the fault.
func TestVerdict_comesFromResponses(t *testing.T) {
	t.Parallel()
	c, shops := newShops(t, "")
	c.crowd(t)
	c[0].says(t, "doctor", 0, "its ports accept connections at every member")

	shops[1].status.Store(http.StatusInternalServerError)
	if out := c[0].says(t, "health", 0, "shop on m2 fails", "but users get errors"); strings.Contains(out, "on m1") || strings.Contains(out, "on m3") {
		t.Errorf("others are blamed:\n%s", out)
	}
	c[2].says(t, "top", 0, "shop on m2 fails", "2 of 3")
	c[2].says(t, "doctor", 1, "shop on m2 fails")
	c[1].shows(t, "/v1/status/overview", `"Headline":"shop on m2 fails`)
	c[1].shows(t, metrics, `rondel_error_ratio{id="shop",member="m2",service="shop"}`)

	for _, in := range shops {
		in.status.Store(http.StatusBadGateway)
	}
	c[0].says(t, "health", 0, "is down")
	c[0].says(t, "top", 0, "0 of 3")
	c[0].shows(t, "/v1/status/overview", `"Summary":{"Level":"critical"`)
}
