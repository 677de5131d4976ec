package nginx

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
)

// noFiles keeps includes away from the files of this machine.
type noFiles struct{}

func (noFiles) Read(string) ([]byte, error) { return nil, fs.ErrNotExist }
func (noFiles) Glob(string) []string        { return nil }

func convert(name, text string) (draft.Result, error) {
	file, err := nginxconf.Read(name, []byte(text), noFiles{})
	if err != nil {
		return draft.Result{}, err
	}
	file.Dir = nginxconf.DefaultDir
	return Convert(file)
}

func mustConvert(t *testing.T, text string) draft.Result {
	t.Helper()
	result, err := convert("site.conf", text)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func messages(result draft.Result) string {
	var b strings.Builder
	for _, n := range result.Differences {
		fmt.Fprintf(&b, "%s:%d: %s\n", n.File, n.Line, n.Text)
	}
	return b.String()
}

// routes are a converted configuration as the proxy sees it.
type routes struct{ route.Table[*route.Route] }

func load(t *testing.T, result draft.Result) *routes {
	t.Helper()
	name := filepath.Join(t.TempDir(), "site.hcl")
	if err := os.WriteFile(name, result.Text, 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := config.Load(config.Options{Paths: []string{name}, Flags: []config.Setting{{Option: "dev", Value: "true"}}, Host: config.Host{Name: "test"}})
	if err != nil {
		t.Fatal(err)
	}
	var all []*route.Route
	for i := range loaded.Runtime.Routes {
		all = append(all, &loaded.Runtime.Routes[i])
	}
	return &routes{route.NewTable(loaded.Runtime.Routes, all, nil)}
}

type facts struct {
	method, host string
	https        bool
}

func (f facts) Meets(c *route.Condition) (met, known bool) {
	return c.Holds(&http1.Request{Method: []byte(f.method), Host: []byte(f.host)}, f.https), true
}

// ask describes what becomes of a request such as "POST https://example.com/a" or "/a": its guards, and then its answer.
func (all *routes) ask(request string) string {
	method, target, found := strings.Cut(request, " ")
	if !found {
		method, target = "GET", request
	}
	host, path := "unknown.test", target
	if _, rest, isURL := strings.Cut(target, "://"); isURL {
		host, path, _ = strings.Cut(rest, "/")
		path = "/" + path
	}
	m := all.At([]byte(host), facts{method, host, strings.HasPrefix(target, "https:")}).Find([]byte(path))
	if m.Route == nil {
		return "404"
	}
	var parts []string
	for _, r := range append(m.Guards, m.Route) {
		if len(r.Allow)+len(r.Deny) > 0 {
			parts = append(parts, fmt.Sprintf("allow%v deny%v", r.Allow, r.Deny))
		}
		if r.BasicAuth.File != "" {
			parts = append(parts, fmt.Sprintf("login%v", r.BasicAuth.SkipFrom))
		}
		if r.ForwardAuth.URL != "" {
			parts = append(parts, "ask "+r.ForwardAuth.URL)
		}
		if r != m.Route && r.Respond.Status != 0 {
			return fmt.Sprint(r.Respond.Status)
		}
	}
	answer := m.Route.Files.Root
	if m.Route.Respond.Status != 0 {
		answer = strings.TrimSpace(fmt.Sprint(m.Route.Respond.Status, " ", m.Route.Respond.Location))
	} else if answer == "" {
		answer = m.Route.Service
	}
	slices.Sort(parts)
	return strings.Join(append(slices.Compact(parts), answer), ", ")
}
