package httpapi

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/releasetest"
)

func TestLastRelease_routesAndFields(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	variable := regexp.MustCompile(`:\w+`)
	var facts []string
	for _, e := range h.server.endpoints() {
		route := e.method + " " + variable.ReplaceAllString(e.pattern, "*")
		facts = append(facts, fmt.Sprintf("%s (role: %s)", route, e.needs))
		for name := range strings.FieldsSeq(e.query) {
			facts = append(facts, route+"?"+name)
		}
	}
	// apidiff ignores the tags that name fields in JSON.
	var document struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := json.Unmarshal(h.do("GET", "/v1/openapi.json", "").Body.Bytes(), &document); err != nil {
		t.Fatal(err)
	}
	for name, schema := range document.Components.Schemas {
		for field := range schema.Properties {
			facts = append(facts, "field "+name+"."+field)
		}
	}
	releasetest.Compare(t, facts)
}
