package config

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestHide_followsTheMarks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ option, text, want string }{
		{"proxy.headers.request", `{"Authorization":"Hunter2"}`, "(hidden)"},
		{"route.shop.example.com.fastcgi.params", `{"DB":"Hunter2"}`, "(hidden)"},
		{"route.headers.request.path", `"/shop"`, `"/shop"`},
		{"route.shop.headers.request", "{}", "{}"},
		{"service.a.b.check[12].http", `"/up?full=1\u0026api_KEY=Hunter2\u0026x=2"`, `"/up?full=1\u0026api_KEY=hidden\u0026x=2"`},
		{"telemetry.traces", `"https://ada:Hunter2@otel.test//Hunter2/v1/traces"`, `"https://hidden@otel.test/(hidden)"`},
		{"telemetry.traces", `"https://otel.test/v1/traces?key=Hunter2"`, `"https://otel.test/(hidden)"`},
		{"telemetry.traces", `"https://otel.test/v1/traces"`, `"https://otel.test/v1/traces"`},
		{"proxy.acme.directory", `"https://ca.test/Hunter2/directory"`, `"https://ca.test/(hidden)"`},
	} {
		if got := Hide(c.option, c.text); got != c.want {
			t.Errorf("%s = %s, want %s", c.option, got, c.want)
		}
	}
}

func TestHideEntry(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, options, want string }{
		{KindRoute, `{"buffer":"1MiB","headers":{"request":{"A":"Hunter2","B":""},"response":{"C":"d"}}}`, `{"buffer":"1MiB","headers":{"request":{"A":"(hidden)","B":""},"response":{"C":"d"}}}`},
		{KindRoute, `{"fastcgi":[{"params":{"PIN":1234},"scripts":["/a.php"]}]}`, `{"fastcgi":[{"params":{"PIN":"(hidden)"},"scripts":["/a.php"]}]}`},
		{KindRoute, `{"of_a_later_version":{"password":"Hunter2"},"strip_prefix":true}`, `{"of_a_later_version":{"password":"(hidden)"},"strip_prefix":true}`},
		{KindRoute, `"not JSON: Hunter2"`, `"(hidden)"`},
		{KindService, `{"check":[{"http":"/up?token=Hunter2","rise":2}],"default_check":false}`, `{"check":[{"http":"/up?token=hidden","rise":2}],"default_check":false}`},
		{KindSession, `{"max_count":2000000000,"ttl":"1h"}`, `{"max_count":2000000000,"ttl":"1h"}`},
		{KindRoute, "", ""},
	} {
		if got := HideEntry(c.kind, json.RawMessage(c.options)); string(got) != c.want {
			t.Errorf("%s, want %s", got, c.want)
		}
	}
}

func TestProblems_quoteNoSecret(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`route "a" { fastcgi { params = "Hunter2" } }`,
		`route "a" { headers { request = { Authorization = Hunter2 } } }`,
		`session { sql { dsn = ["host=db password=Hunter2"] } }`,
		`proxy { acme { eab_key = Hunter2 } }`,
	} {
		text = strings.NewReplacer("{ ", "{\n", " }", "\n}").Replace(text)
		if _, err := ParseEntries("a.hcl", []byte(text)); err == nil || strings.Contains(err.Error(), "Hunter2") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
