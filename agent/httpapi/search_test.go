package httpapi

import (
	"slices"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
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
