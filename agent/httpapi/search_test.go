package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

func FuzzReadPasted(f *testing.F) {
	for _, text := range []string{`Cookie: a=b; RONDEL="id.tag"`, "a=key:0:x", "key%3A0%3Ax", `"key:0:x"`, "=;=="} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ids, cookies := readPasted(text)
		if len(cookies) > maxCookies || !session.ID(text).IsKey() && slices.ContainsFunc(ids, session.ID.IsKey) {
			t.Errorf("%d cookies, and the ids %q", len(cookies), ids)
		}
	})
}

// Operators paste what their browser shows.
func TestReadPasted(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]session.ID{
		"AQEA-_x":                          {"AQEA-_x"},
		"AQEA-_x.tag":                      {"AQEA-_x"},
		` "AQEA-_x.tag" `:                  {"AQEA-_x"},
		`cookie: a={"b":1}; RONDEL="id.t"`: {`{"b":1}`, "id"},
		"YQ==":                             {"YQ=="},
		"app:own":                          {"app:own"},
		"s:own.signature":                  {"app:own"},
		"connect.sid=s%3Aown.sign%2Bmore":  {"app:own"},
		"key:0:sess:a.b%41":                {"key:0:sess:a.b%41"},
	} {
		if got, _ := readPasted(text); !slices.Equal(got, want) {
			t.Errorf("%s has the ids %q, not %q", text, got, want)
		}
	}
}

// heldSessions has the owner's state of each session.
type heldSessions struct {
	Sessions
	states map[session.ID]string
}

func (s heldSessions) Copies(_ context.Context, id session.ID) (string, []api.SessionCopy) {
	return "m1", []api.SessionCopy{{Member: "m1", State: s.states[id]}}
}

// learnedNames knows that keys begin with a user's name.
type learnedNames struct{ Catalog }

func (learnedNames) KeyNames(_ context.Context, cookies []http.Cookie) (out []string) {
	for _, c := range cookies {
		out = append(out, "ada:"+c.Value)
	}
	return out
}

func TestSearch_onlyOperatorsFindWhatCanBeGuessed(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	h.server.o.Sessions = heldSessions{h.engine, map[session.ID]string{"living": "owner", "over": "ended", "key:0:ada:x": "owner", "key:3:app:y": "owner"}}
	h.server.o.Catalog = learnedNames{h.server.o.Catalog}
	operator := token.New(token.Operator, time.Now().Add(time.Hour)).Sign(h.protect())
	found := func(text string, header ...string) string {
		w := h.do("GET", "/v1/sessions/"+url.PathEscape(text)+"/explain", "", header...)
		var out struct{ ID, Code string }
		if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil {
			t.Fatal(err)
		}
		return out.ID + out.Code
	}
	for text, want := range map[string][2]string{
		"a=b; RONDEL=living.tag": {"living", "living"},
		"over":                   {"over", "over"},
		"SID=x":                  {"x", "key:0:ada:x"},
		"SID=x; guess=ada:x":     {"unauthorized", "key:0:ada:x"},
		"SID=x; guess=eve:x":     {"unauthorized", "key:0:ada:x"},
		"app:y":                  {"app:y", "key:3:app:y"},
	} {
		if got := [2]string{found(text), found(text, "X-Rondel-Token", operator)}; got != want {
			t.Errorf("%s finds %q without a token and with one, not %q", text, got, want)
		}
	}
}
