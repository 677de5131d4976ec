package nginx

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/gate"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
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
type routes struct {
	table    *route.Table
	written  []route.Route
	isStrict bool
	resolves bool // ask also applies the rules for a new path, and gives 404 for all that does not reach the service "app"
}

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
	// The gate counts a request for each route whose rules hold, so a rate limit stands in for the rules of a route.
	counting := slices.Clone(loaded.Runtime.Routes)
	for i := range counting {
		if r := &counting[i]; len(r.Allow)+len(r.Deny) > 0 || r.NeedsLogin() {
			r.Allow, r.Deny, r.BasicAuth.File, r.ForwardAuth.URL, r.RateLimit.Requests = nil, nil, "", "", 1
		}
	}
	return &routes{table: route.NewTable(counting, nil), written: loaded.Runtime.Routes, isStrict: loaded.Runtime.Proxy.StrictRequests}
}

// counter is gate.Checks for routes that have only rate limits.
type counter struct {
	gate.Checks
	routes []int
}

func (c *counter) Count(e *route.Entry) error {
	c.routes = append(c.routes, e.Index)
	return nil
}

// ask describes what becomes of a request such as "POST https://example.com/a" or "/a|Name: value": its guards, and then its answer.
func (all *routes) ask(request string) string {
	request, headers, _ := strings.Cut(request+"|", "|")
	method, target, found := strings.Cut(request, " ")
	if !found {
		method, target = "GET", request
	}
	host, path := "unknown.test", target
	if _, rest, isURL := strings.Cut(target, "://"); isURL {
		host, path, _ = strings.Cut(rest, "/")
		path = "/" + path
	}
	var q http1.Request
	if err := q.Parse([]byte(method + " " + path + " HTTP/1.1\r\nHost: " + host + "\r\n" + strings.ReplaceAll(headers, "|", "\r\n") + "\r\n")); err != nil {
		return err.Error()
	}
	if all.isStrict && route.HasOddCharacter(q.Path) {
		return "400"
	}
	site := all.table.For(&q, strings.HasPrefix(target, "https:"))
	site.AllowWaiting()
	m := site.Find(q.Path)
	if m.Entry == nil {
		return "404"
	}
	var g gate.Gate
	var counted counter
	g.Begin(gate.Request{Site: &site, Route: m, Query: q.Query, Checks: &counted})
	err := g.Admit()
	if err == nil && all.resolves && m.Respond.Status == 0 {
		var target resolve.Target
		r := resolve.Request{Resolver: resolve.New(nil, 0, hclog.NewNullLogger()), HTTP: &q, Site: &site, Route: m, Memory: &resolve.Memory{}, MayWait: true}
		r.Service = resolve.Service{Exists: strings.HasPrefix(m.Service, "app"), MayServeFiles: true}
		if !r.Service.Exists || r.Resolve(&target) != nil || target.Outcome != resolve.Forward {
			return "404"
		}
		_, err = g.Authorize(&target)
	}
	if refusal, ok := errors.AsType[*gate.Refusal](err); ok {
		return fmt.Sprint(refusal.Route.Respond.Status)
	}
	var parts []string
	for _, i := range counted.routes {
		r := &all.written[i]
		if len(r.Allow)+len(r.Deny) > 0 {
			parts = append(parts, fmt.Sprintf("allow%v deny%v", r.Allow, r.Deny))
		}
		if r.BasicAuth.File != "" {
			parts = append(parts, fmt.Sprintf("login%v", r.BasicAuth.SkipFrom))
		}
		if r.ForwardAuth.URL != "" {
			parts = append(parts, "ask "+r.ForwardAuth.URL)
		}
	}
	answer := m.Files.Root
	if m.Respond.Status != 0 {
		answer = strings.TrimSpace(fmt.Sprint(m.Respond.Status, " ", m.Respond.Location))
	} else if m.Service == m.Name && slices.Equal(m.Files.Try, []string{draft.NeverServed}) {
		answer = "404"
	} else if answer == "" {
		answer = m.Service
	}
	slices.Sort(parts)
	return strings.Join(append(slices.Compact(parts), answer), ", ")
}
