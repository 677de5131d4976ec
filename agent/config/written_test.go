package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func loadWritten(t *testing.T, text string, environ ...string) (map[string]string, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "rondel.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	environ = append(environ, "RONDEL_BIND=localhost", "RONDEL_DATA_DIR=~/rondel\r", "RONDEL_BOOTSTRAP_EXPECT=1")
	loaded, err := Load(Options{Paths: []string{path}, Environ: environ, Host: Host{Name: "web1", Home: "/home/shop"}})
	values := map[string]string{}
	for _, e := range loaded.Runtime.Effective() {
		values[e.Option] = strings.Trim(e.Value, `"`)
	}
	return values, err
}

func TestLoad_valuesAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	got, err := loadWritten(t, "\ufeff"+`{"client": "localhost", "proxy": {"http": 80}, "session": {"durability": "Disk", "max_memory": "4 gb", "max_age": "7d"},
		"service": {"shop": {"port": 8080, "protocol": "H2C"}}, "route": {"shop": {"balance": "LEAST-LOAD", "sticky": {"secure": true}}}}`,
		"RONDEL_LOG_LEVEL=WARNING", "RONDEL_LOG_JSON=1", "RONDEL_API_HOSTS=Bücher.example.")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"client": "127.0.0.1", "proxy.http": "127.0.0.1:80", "data_dir": "/home/shop/rondel", "log_level": "warn", "log_json": "true",
		"session.durability": "disk", "session.max_memory": "4GB", "session.max_age": "168h", "api.hosts": `["xn--bcher-kva.example"]`,
		"service.shop.protocol": "h2c", "route.shop.balance": "least_load", "route.shop.sticky.secure": "on",
	} {
		if got[name] != want {
			t.Errorf("%s = %q, want %q", name, got[name], want)
		}
	}
}

func TestLoad_oneLineNamesTheCause(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"\nnode_name = \"caf\xe9\"":     ":2: is not UTF-8",
		"{\"pid_file\": \"/caf\xe9\"}":  ":1: is not UTF-8",
		"node_name =\u00a0\"a\"":        "no-break",
		"{\n\u00a0\"dev\": true}":       ":2: is not JSON: has a no-break",
		"node_name = “a”":               "typographic quote",
		"{\n// why\n}":                  "JSON has no comments",
		`bind_addr = "127.0.0.1"`:       "Did you mean bind?",
		`pid_file = "$HOME/rondel.pid"`: "$HOME is not expanded",
	} {
		if _, err := loadWritten(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q: got %v, want one line with %q", text, err, want)
		}
	}
}

func TestLoad_rejectsADataDirectoryBelowALiteralTilde(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/rondel", 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := loadWritten(t, ""); err == nil || !strings.Contains(err.Error(), `below a directory named "~"`) {
		t.Errorf("data_dir = %q, %v", got["data_dir"], err)
	}
}

func TestParseEntries_storesFormsThatAllReleasesRead(t *testing.T) {
	t.Parallel()
	entries, err := ParseEntries("a.json", []byte(`{"route": {"a": {"balance": "Random"}}, "session": {"max_memory": "1.5G", "ttl": "1d"}}`))
	const want = `{"route":{"a":{"balance":"random"}},"session":{"max_memory":"1536MiB","ttl":"24h"}}`
	if got := string(document(entries)); err != nil || got != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestTraceHeaders_areReadAndNeverShown(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"Authorization: Basic s3cret==", "Authorization=Basic%20s3cret=="} {
		var h TraceHeader
		if err := h.UnmarshalText([]byte(text)); err != nil || h != (TraceHeader{"Authorization", "Basic s3cret=="}) {
			t.Errorf("%s reads as %v, %v", text, h, err)
		}
		if got, err := loadWritten(t, "", "RONDEL_TELEMETRY_TRACE_HEADERS="+text); got["telemetry.trace_headers"] != "(hidden)" {
			t.Errorf("%s shows as %s, %v", text, got["telemetry.trace_headers"], err)
		}
	}
	if _, err := loadWritten(t, `telemetry { trace_headers = "Bearer s3cret" }`); err == nil || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("got %v, want an error without the key", err)
	}
}
