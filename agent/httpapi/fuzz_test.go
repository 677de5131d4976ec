package httpapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Every request gets a JSON response with a suitable status, and no handler panics.
func FuzzServer(f *testing.F) {
	f.Add("POST", "/v1/sessions", `{"TTL":"30m","Attributes":{"a":{"Base64":"AA==","ContentType":"x/y"}}}`, "application/json")
	f.Add("PUT", "/v1/sessions/ID/attributes/a%2Fb", "\x00\xff", "")
	f.Add("PATCH", "/v1/sessions/ID", `{"Attributes":{"a":null}}`, `"7-1"`)
	f.Add("POST", "/v1/sessions/ID/attributes/l/append", `{"Value":[[1]]}`, "*")
	f.Add("PUT", "/v1/agent/service/register", `{"Name":"a","Port":1,"Checks":[{"TTL":"1s"}]}`, "")
	f.Add("GET", "/v1/ring/locate/%2e%2e?pretty", "", `W/"x", "y"`)
	panics := contain.Counts()[contain.API]
	f.Fuzz(func(t *testing.T, method, target, body, header string) {
		h := newHarness(t)
		at := h.newSession(`{"Attributes":{"l":[0],"n":1}}`)
		target = strings.ReplaceAll(target, "/v1/sessions/ID", at)
		r, err := http.NewRequest(method, "http://127.0.0.1"+target, strings.NewReader(body))
		if err != nil || strings.Contains(target, "monitor") || strings.Contains(target, "stream") || strings.Contains(target, "index") {
			return
		}
		r.Header.Set("Content-Type", header)
		r.Header.Set("If-Match", header)
		if method == "GET" {
			r.Header.Set("If-None-Match", header)
		}
		w := httptest.NewRecorder()
		h.server.ServeHTTP(w, r)
		if w.Code >= 500 && w.Code != 503 || w.Code/100 == 3 && w.Code != 304 {
			t.Fatalf("%s %s: status %d, %s", method, target, w.Code, w.Body)
		}
		if w.Header().Get("Content-Type") == "application/json" && method != "HEAD" && w.Code != 304 && !json.Valid(w.Body.Bytes()) {
			t.Fatalf("%s %s: no JSON: %q", method, target, w.Body)
		}
		if strings.Contains(h.logText.String(), "panic") || contain.Counts()[contain.API] > panics {
			t.Fatalf("%s", h.logText)
		}
	})
}

func FuzzParseEntityTags(f *testing.F) {
	for _, s := range []string{`*`, `"7-1"`, `W/"7-1", "1.2.3-4"`, `"`, `,,`, `"a""b"`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, in string) {
		tags, ok := parseEntityTags([]string{in})
		if ok && !tags.any && len(tags.versions()) == 0 {
			t.Fatalf("%q: a condition that requires nothing", in)
		}
	})
}

func TestEtag_roundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		v := session.Version{Ver: rapid.Uint64().Draw(t, "ver")}
		v.Gen.Epoch = rapid.Uint64().Draw(t, "epoch")
		v.Gen.Detach = rapid.Uint32().Draw(t, "detach")
		tags, ok := parseEntityTags([]string{`"other"`, `"` + v.String() + `"`})
		if !ok || len(tags.versions()) != 2 || tags.versions()[1] != v || !tags.has(v) {
			t.Fatalf("%v became %v", v, tags)
		}
	})
}
