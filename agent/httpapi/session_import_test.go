package httpapi

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

// An import stores nothing that replicas could not read, or that responses could not show.
func TestImport_rejects(t *testing.T) {
	t.Parallel()
	const own = `"ID":"app:0123456789abcdefghijklmnopqrstuv",`
	long := strings.Repeat("n", session.MaxFieldLen+1)
	h := newHarness(t)
	for want, fields := range map[string]string{
		"key:DATABASE:NAME":     `"ID":"key:0%:%F","Group":"set"`,
		"a name of at most":     `"ID":"key:0:` + long + `","Group":"set"`,
		"the name of a field":   `"ID":"key:0:k","Group":"set","Attributes":{"` + long + `":""}`,
		"not the type of a key": `"ID":"key:0:k","Group":"stream"`,
		"Encoded":               own + `"Encoded":[{"Name":"!"}]`,
		"not valid UTF-8":       own + `"Encoded":[{"Name":"/w==","Value":"MQ=="}]`,
		"broken JSON":           own + `"Encoded":[{"Name":"YQ==","Value":"ew=="}]`,
	} {
		body := fmt.Sprintf(`{%s,"Version":1,"TTL":"1h","MaxAge":"1h","Created":%[2]q,"Expires":%[2]q}`, fields, time.Now().Add(time.Hour).Format(time.RFC3339))
		if got := h.want(h.do("POST", "/v1/sessions/import", body), 400).Body.String(); !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// A key comes back from its JSON with the same bytes.
func FuzzImport_key(f *testing.F) {
	f.Add("k\xff", "\xac\xed", []byte("\xff"))
	f.Add("", "", []byte(`{"Base64":"","ContentType":"a/b"}`))
	f.Add("\ufffd", "\x00\"", []byte("\x01\ufffd"))
	f.Fuzz(func(t *testing.T, key, name string, value []byte) {
		if len(key) > session.MaxKeyLen || len(name) > session.MaxFieldLen {
			return
		}
		v := view{
			id: session.KeyID(1, []byte(key)), version: session.Version{Ver: 1}, group: "hash", attrs: []*session.Attr{{Name: name, Value: value}},
			created: time.Now(), expires: time.Now().Add(time.Hour), ttl: 2 * session.Forever, maxAge: time.Hour,
		}
		s := &Server{o: Options{Sessions: newEngine()}}
		req, err := s.sessionImport(&parameters{body: v.appendJSON(nil)})
		if err != nil || req.ID != v.id || len(req.Attrs) != 1 || req.Attrs[0].Name != name || !bytes.Equal(req.Attrs[0].Value, value) {
			t.Errorf("%s became %+v, %v", v.appendJSON(nil), req, err)
		}
	})
}
