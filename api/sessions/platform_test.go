package sessions_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"
	gorillasessions "github.com/gorilla/sessions"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/api/sessions"
	"github.com/rondel-project/rondel/api/sessions/gorilla"
	"github.com/rondel-project/rondel/internal/agents"
)

// application runs the step that a request's path numbers, if there is one, and responds with the
// values that it found. Without a manager it uses the library's own store.
type application func(*sessions.Manager) http.Handler

type scsStep func(*scs.SessionManager, context.Context) error

func withSCS(t *testing.T, steps ...scsStep) application {
	return func(m *sessions.Manager) http.Handler {
		s := scs.New()
		if m != nil {
			s.Store = m.SCS("steps")
		}
		return s.LoadAndSave(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			found := ofSCS{s, r}.values()
			if n, err := strconv.Atoi(r.URL.Path[1:]); err == nil && n < len(steps) {
				if err := steps[n](s, r.Context()); err != nil {
					t.Error(err)
				}
			}
			_, _ = fmt.Fprint(w, found)
		}))
	}
}

func withGorilla(t *testing.T, steps ...func(*gorillasessions.Session)) application {
	return func(m *sessions.Manager) http.Handler {
		var store gorillasessions.Store = gorilla.Store{}
		if m == nil {
			cookies := gorillasessions.NewCookieStore([]byte("test"))
			cookies.Options.Secure = false
			store = cookies
		}
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s, err := store.Get(r, "steps")
			found := fmt.Sprint(s.Values)
			if n, bad := strconv.Atoi(r.URL.Path[1:]); err == nil && bad == nil && n < len(steps) {
				steps[n](s)
				err = s.Save(r, w)
			}
			if err != nil {
				t.Error(err)
			}
			_, _ = fmt.Fprint(w, found)
		})
	}
}

// matchesPlatforms runs each scenario with the library's own store and with ours, with and without
// the proxy.
func matchesPlatforms(t *testing.T, a *agents.Agent) {
	const month = 30 * 24 * time.Hour
	put := func(s *scs.SessionManager, ctx context.Context) error { s.Put(ctx, "user", "ada"); return nil }
	deadline := func(d time.Duration) scsStep {
		return func(s *scs.SessionManager, ctx context.Context) error {
			s.SetDeadline(ctx, time.Now().Add(d))
			return nil
		}
	}
	set := func(key, value any) func(*gorillasessions.Session) {
		return func(s *gorillasessions.Session) { s.Values[key] = value }
	}
	age := func(d time.Duration) func(*gorillasessions.Session) {
		return func(s *gorillasessions.Session) { s.Options.MaxAge = int(d.Seconds()) }
	}
	scenarios := map[string]struct {
		app application
		ttl time.Duration // that the agents must have in the end
	}{
		"scs: lifetime":        {withSCS(t, put, (*scs.SessionManager).RenewToken), 24 * time.Hour},
		"scs: later deadline":  {withSCS(t, put, deadline(month)), month},
		"scs: past deadline":   {app: withSCS(t, put, deadline(-time.Hour))},
		"scs: destroy":         {app: withSCS(t, put, (*scs.SessionManager).Destroy, put)},
		"gorilla: keys":        {app: withGorilla(t, set(42, 43), set("\xff", 1), set("none", nil))},
		"gorilla: remember me": {withGorilla(t, set("user", "ada"), age(month)), month},
		"gorilla: logout":      {app: withGorilla(t, set("user", "ada"), age(month), age(-time.Second))},
	}

	var current atomic.Pointer[http.Handler]
	server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*current.Load()).ServeHTTP(w, r) }))
	port := server.Listener.Addr().(*net.TCPAddr).Port
	if _, err := a.API.Agent().Register(t.Context(), api.ServiceRegistration{Name: "steps", Address: "127.0.0.1", Port: port, Checks: []api.ServiceCheck{}}); err != nil {
		t.Fatal(err)
	}
	run := func(b *browser, h http.Handler) (results []string) {
		current.Store(&h)
		for n := range 4 {
			results = append(results, fmt.Sprint(b.get("/"+strconv.Itoa(n))))
		}
		return results
	}
	m := newManager(t, a.Place.HTTP())
	for name, s := range scenarios {
		want := run(newBrowser(t, server.URL, ""), s.app(nil))
		for _, b := range []*browser{newBrowser(t, server.URL, ""), newBrowser(t, "http://steps.example", a.Place.Proxy())} {
			if got := run(b, m.Handler(s.app(m))); !slices.Equal(got, want) {
				t.Errorf("%s at %s: %q, want %q", name, b.url, got, want)
			}
			if s.ttl == 0 {
				continue
			}
			_, cookies := b.cookies(t)
			token := cookies[slices.IndexFunc(cookies, func(c *http.Cookie) bool { return c.Name != "RONDEL" })].Value
			if got, err := a.API.Sessions().Get(t.Context(), idOf(token)); err != nil || got.TTL.Std() != s.ttl || got.MaxAge.Std() <= month {
				t.Errorf("%s at %s: %+v %v, want a TTL of %s", name, b.url, got, err, s.ttl)
			}
		}
	}

	adoptsUnbound(t, a, m)
}

// adoptsUnbound checks which sessions without a site a manager takes: those of the previous release.
func adoptsUnbound(t *testing.T, a *agents.Agent, m *sessions.Manager) {
	unbound := func() string {
		later := time.Now().Add(time.Hour)
		created, err := a.API.Sessions().Create(t.Context(), api.SessionCreate{Attributes: map[string]any{
			"user": "ada", "steps.user": "ada", "steps": map[string]any{"Token": "t", "Deadline": later, "Expires": later},
		}})
		if err != nil {
			t.Fatal(err)
		}
		return created.ID
	}
	visit := func(h http.Handler, token, id, want string) {
		t.Helper()
		b := newBrowser(t, serve(t, h).URL, "")
		u, _ := b.cookies(t)
		b.Jar.SetCookies(u, []*http.Cookie{{Name: "session", Value: token}, {Name: "rondel_session", Value: id}})
		b.sees(t, "/", want)
		b.sees(t, "/", want)
	}
	own, ofSCS := unbound(), unbound()
	visit(shops["sessions"](m), "", own, `{}`)
	older := own[:2] + "A" + own[3:] // as protocol 6 would have issued it
	agent := serve(t, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: a.Place.HTTP()})
		r.Out.URL.Path = strings.Replace(r.Out.URL.Path, "/"+older, "/"+own, 1)
	}})
	visit(shops["sessions"](newManager(t, agent.URL)), "", older, `{"user":"ada"}`)
	visit(m.Handler(withSCS(t)(m)), "another", ofSCS, "map[]")
	visit(m.Handler(withSCS(t)(m)), "t", ofSCS, "map[user:ada]")
}
