package check_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// stateRecorder records changes of state.
type stateRecorder struct {
	mu  sync.Mutex
	all []check.State
}

func (t *stateRecorder) add(s check.State) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = append(t.all, s)
}

func (t *stateRecorder) list() []check.State {
	t.mu.Lock()
	defer t.mu.Unlock()
	return append([]check.State(nil), t.all...)
}

func start(t *testing.T) (*check.Runner, *stateRecorder) {
	t.Helper()
	got := &stateRecorder{}
	r := check.NewRunner(got.add)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return r, got
}

// complete returns checks with their default values, as the catalog does.
func complete(c api.ServiceCheck, report option.Report) api.ServiceCheck {
	option.SetDefaults(reflect.ValueOf(&c).Elem())
	return check.Normalize(c, "check", report)
}

func normal(t *testing.T, checks ...api.ServiceCheck) []api.ServiceCheck {
	t.Helper()
	for i, c := range checks {
		checks[i] = complete(c, func(option string, value any, rule string) { t.Fatal(option, value, rule) })
	}
	return checks
}

func set(t *testing.T, r *check.Runner, instance, addr string, checks ...api.ServiceCheck) {
	t.Helper()
	r.Set(instance, check.Target{Addr: addr}, normal(t, checks...))
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		if time.Now().After(deadline) {
			t.Fatal("not in time: ", what)
		}
		<-tick.C
	}
}

func status(r *check.Runner, id string) check.Status {
	if s := r.States(id); len(s) > 0 {
		return s[0].Status
	}
	return ""
}

func TestRunner_httpStatuses(t *testing.T) {
	t.Parallel()
	var conns atomic.Int32
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/204":
			w.WriteHeader(204)
		case "/301":
			http.Redirect(w, r, "/500", http.StatusMovedPermanently)
		case "/401":
			w.WriteHeader(401)
		case "/host":
			if r.Host != "shop.example.com" {
				w.WriteHeader(400)
			}
		case "/hang":
			<-r.Context().Done()
		case "/body":
			io.WriteString(w, "all is well")
		case "/garbage":
			c, _, err := w.(http.Hijacker).Hijack()
			if err == nil {
				io.WriteString(c, "HTTP/1.1 2")
				c.Close()
			}
		}
	}))
	app.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		switch s {
		case http.StateNew:
			conns.Add(1)
		case http.StateClosed, http.StateHijacked:
			conns.Add(-1)
		}
	}
	app.Start()
	t.Cleanup(app.Close)
	addr := app.Listener.Addr().String()
	for name, tc := range map[string]struct {
		spec   api.ServiceCheck
		want   check.Status
		reason string
	}{
		"204":         {api.ServiceCheck{HTTP: "/204"}, check.Passing, "status 204"},
		"301":         {api.ServiceCheck{HTTP: "/301"}, check.Passing, "status 301"},
		"401":         {api.ServiceCheck{HTTP: "/401"}, check.Critical, "status 401, want 200-399"},
		"401 allowed": {api.ServiceCheck{HTTP: "/401", Healthy: "200-299,401"}, check.Passing, "status 401"},
		"host":        {api.ServiceCheck{HTTP: "/host", Host: "shop.example.com"}, check.Passing, "status 200"},
		"wrong host":  {api.ServiceCheck{HTTP: "/host"}, check.Critical, "status 400, want 200-399"},
		"hang":        {api.ServiceCheck{HTTP: "/hang"}, check.Critical, "no response within"},
		"body":        {api.ServiceCheck{HTTP: "/body", Contains: "well"}, check.Passing, "status 200"},
		"body limit":  {api.ServiceCheck{HTTP: "/body", Contains: "well", BodyLimit: 5}, check.Critical, "do not contain"},
		"half header": {api.ServiceCheck{HTTP: "/garbage"}, check.Critical, ""},
		"tcp":         {api.ServiceCheck{TCP: addr}, check.Passing, "connected"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := tc.spec
			s.Interval, s.Timeout = api.Duration(40*time.Second), api.Duration(30*time.Second)
			if s.HTTP == "/hang" {
				s.Timeout = api.Duration(80 * time.Millisecond)
			}
			r, _ := start(t)
			set(t, r, "a", addr, s)
			if got := status(r, "a"); got != check.Critical {
				t.Errorf("before the first probe: %s", got)
			}
			await(t, name, func() bool {
				s := r.States("a")[0]
				return s.Status == tc.want && strings.Contains(s.Reason, tc.reason) && s.Reason != "not checked yet"
			})
		})
	}
}

func TestRunner_leavesNoConnections(t *testing.T) {
	t.Parallel()
	var open, total atomic.Int32
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	app.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		switch s {
		case http.StateNew:
			open.Add(1)
			total.Add(1)
		case http.StateClosed:
			open.Add(-1)
		}
	}
	app.Start()
	t.Cleanup(app.Close)
	r, _ := start(t)
	set(t, r, "a", app.Listener.Addr().String(), api.ServiceCheck{HTTP: "/", Interval: api.Duration(10 * time.Millisecond), Timeout: api.Duration(9 * time.Millisecond)})
	await(t, "thirty probes", func() bool { return total.Load() >= 30 })
	r.Remove("a")
	await(t, "all closed", func() bool { return open.Load() == 0 })
}

func TestRunner_thresholdsAndOneNoticePerChange(t *testing.T) {
	t.Parallel()
	var healthy atomic.Bool
	var good, bad atomic.Int32
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if healthy.Load() {
			good.Add(1)
			return
		}
		bad.Add(1)
		w.WriteHeader(500)
	}))
	t.Cleanup(app.Close)
	healthy.Store(true)
	// Time does not pass in this bubble while a probe runs, so none is late.
	synctest.Test(t, func(t *testing.T) {
		r, got := start(t)
		three, addr := api.ServiceCheck{HTTP: "/", Interval: api.Duration(10 * time.Second), Timeout: api.Duration(9 * time.Second), Rise: 3, Fall: 3}, app.Listener.Addr().String()
		set(t, r, "a", addr, three)
		await(t, "passing", func() bool { return status(r, "a") == check.Passing })
		if n := good.Load(); n != 3 {
			t.Errorf("passing after %d probes", n)
		}
		healthy.Store(false)
		await(t, "critical", func() bool { return status(r, "a") == check.Critical })
		if n := bad.Load(); n != 3 {
			t.Errorf("critical after %d probes", n)
		}
		await(t, "further failures", func() bool { return bad.Load() >= 6 })
		for range 100 {
			set(t, r, "a", addr, three) // as a reload does
		}
		if all := got.list(); len(all) != 2 || all[0].Status != check.Passing || all[1].Status != check.Critical || all[1].Reason != "status 500, want 200-399" {
			t.Errorf("reported %+v", all)
		}
	})
}

// A state that changes and changes back before it is reported is not reported.
func TestRunner_changeThatIsUndoneIsNotReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		var got []check.Status
		r := check.NewRunner(func(s check.State) {
			got = append(got, s.Status)
			<-hold
		})
		done := make(chan error)
		ctx, cancel := context.WithCancel(context.Background())
		go func() { done <- r.Run(ctx) }()
		set(t, r, "a", "127.0.0.1:1", api.ServiceCheck{TTL: api.Duration(time.Hour)})
		for _, s := range []check.Status{check.Passing, check.Critical, check.Passing} {
			if err := r.Beat("a", 0, s, ""); err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // the first change is being reported
		}
		close(hold)
		synctest.Wait()
		if len(got) != 1 || got[0] != check.Passing {
			t.Errorf("reported %v", got)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// A heartbeat applies to one check only.
func TestRunner_heartBeatOfOneCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, got := start(t)
		ttl := api.ServiceCheck{TTL: api.Duration(10 * time.Second)}
		set(t, r, "a", "127.0.0.1:1", api.ServiceCheck{TCP: ":1", Interval: api.Duration(24 * time.Hour), Timeout: api.Duration(time.Hour)}, ttl, ttl, ttl)
		for number, status := range map[int]check.Status{0: check.Passing, 3: check.Warning} {
			if err := r.Beat("a", number, status, ""); err != nil {
				t.Fatal(err)
			}
		}
		for _, number := range []int{1, 5} {
			if err := r.Beat("a", number, check.Passing, ""); !errors.Is(err, check.ErrUnknownCheck) {
				t.Errorf("beat for check %d: %v", number, err)
			}
		}
		if s := r.States("a"); s[1].Status != check.Passing || s[2].Status != check.Warning || s[3].Status != check.Critical {
			t.Errorf("%+v", s)
		}
		// A check without any heartbeat is reported once, as is each check whose heartbeats
		// stop.
		time.Sleep(time.Hour)
		silent := map[int]int{}
		for _, s := range got.list() {
			if s.Reason == "no heart-beat for 10s" {
				silent[s.Index]++
			}
		}
		if want := map[int]int{1: 1, 2: 1, 3: 1}; !maps.Equal(silent, want) {
			t.Errorf("checks without heartbeats: %v, want %v", silent, want)
		}
	})
}

// A long note is cut between two characters.
func TestRunner_longNote(t *testing.T) {
	t.Parallel()
	r := check.NewRunner(nil)
	set(t, r, "a", "127.0.0.1:1", api.ServiceCheck{TTL: api.Duration(time.Hour)})
	if err := r.Beat("a", 0, check.Passing, "x"+strings.Repeat("ä", check.MaxReason)); err != nil {
		t.Fatal(err)
	}
	if got := r.States("a")[0].Reason; !utf8.ValidString(got) || len(got) != check.MaxReason-1 {
		t.Errorf("the reason has %d bytes: %q", len(got), got)
	}
}

func TestRunner_reloadKeepsUnchanged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, _ := start(t)
		ten := api.ServiceCheck{TTL: api.Duration(10 * time.Second)}
		twenty := api.ServiceCheck{TTL: api.Duration(20 * time.Second)}
		set(t, r, "a", "127.0.0.1:1", ten, ten)
		if err := r.Beat("a", 0, check.Passing, ""); err != nil {
			t.Fatal(err)
		}
		set(t, r, "a", "127.0.0.1:1", ten, twenty)
		s := r.States("a")
		if s[0].Status != check.Passing || s[1].Status != check.Critical {
			t.Errorf("%+v", s)
		}
		if err := r.Beat("a", 2, check.Passing, ""); err != nil {
			t.Fatal(err)
		}
		set(t, r, "a", "127.0.0.1:1", twenty, twenty)
		if s := r.States("a"); s[0].Status != check.Passing {
			t.Errorf("a new check of a healthy instance: %+v", s)
		}
		set(t, r, "a", "127.0.0.1:2", ten, twenty)
		if s := r.States("a"); s[0].Status != check.Critical {
			t.Errorf("a new check of an instance at another address: %+v", s)
		}
		r.Remove("a")
		if s := r.States("a"); len(s) != 0 {
			t.Errorf("%+v", s)
		}
	})
}

func TestRunner_heartBeats(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, got := start(t)
		set(t, r, "a", "127.0.0.1:1", api.ServiceCheck{TTL: api.Duration(10 * time.Second)})
		if status(r, "a") != check.Critical {
			t.Error("passing before the first heart-beat")
		}
		if err := r.Beat("b", 0, check.Passing, ""); !errors.Is(err, check.ErrUnknownCheck) {
			t.Error(err)
		}
		for range 5 {
			if err := r.Beat("a", 0, check.Passing, "fine"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(9 * time.Second)
			if status(r, "a") != check.Passing {
				t.Error("not passing in time")
			}
		}
		if err := r.Beat("a", 0, check.Warning, "queue is long"); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		time.Sleep(10*time.Second + time.Millisecond)
		synctest.Wait()
		s := r.States("a")[0]
		if s.Status != check.Critical || s.Reason != "no heart-beat for 10s" {
			t.Errorf("%+v", s)
		}
		time.Sleep(time.Hour)
		if err := r.Beat("a", 0, check.Passing, ""); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		var statuses []string
		for _, s := range got.list() {
			statuses = append(statuses, string(s.Status))
		}
		if want := "passing warning critical passing"; strings.Join(statuses, " ") != want {
			t.Errorf("reported %v, want %s", statuses, want)
		}
	})
}

func TestNormalize_rules(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		check api.ServiceCheck
		want  string
	}{
		"none":            {api.ServiceCheck{}, "check: needs exactly one of http, tcp and ttl"},
		"two":             {api.ServiceCheck{HTTP: "/", TCP: ":80"}, "check: needs exactly one of http, tcp and ttl"},
		"negative":        {api.ServiceCheck{HTTP: "/", Interval: -1e9}, "check.interval: must be between 10ms and 24h"},
		"relative":        {api.ServiceCheck{HTTP: "health"}, "check.http: must be a path of the instance"},
		"scheme":          {api.ServiceCheck{HTTP: "ftp://x/"}, "check.http: must be a path of the instance"},
		"port":            {api.ServiceCheck{TCP: ":99999"}, `check.tcp: must be ":PORT"`},
		"no port":         {api.ServiceCheck{TCP: "host"}, `check.tcp: must be ":PORT"`},
		"status":          {api.ServiceCheck{HTTP: "/", Healthy: "500-200"}, "check.healthy: must be statuses and ranges"},
		"threshold":       {api.ServiceCheck{HTTP: "/", Rise: -1}, "check.rise: must be between 1 and 100"},
		"ttl":             {api.ServiceCheck{TTL: 1}, "check.ttl: must be between 10ms and 24h or 0s"},
		"warning":         {api.ServiceCheck{HTTP: "/", Warning: "42"}, "check.warning: must be statuses"},
		"https":           {api.ServiceCheck{HTTP: "/", Scheme: "ftp"}, `check.scheme: must be "http" or "https"`},
		"method":          {api.ServiceCheck{HTTP: "/", Method: "G ET"}, "check.method: must be a method"},
		"host with space": {api.ServiceCheck{HTTP: "/", Host: "a b"}, "check.host: must be the value of a Host header"},
	} {
		var got []string
		complete(tc.check, func(option string, _ any, rule string) { got = append(got, option+": "+rule) })
		if text := strings.Join(got, "\n"); !strings.Contains(text, tc.want) {
			t.Errorf("%s: got %q, want %q", name, text, tc.want)
		}
	}
	short := normal(t, api.ServiceCheck{TCP: ":1", Interval: 1e9}, api.ServiceCheck{HTTP: "/h", Interval: 1e9})
	if short[0].Timeout != 5e8 || short[1].Timeout != 1e10 {
		t.Errorf("timeouts of checks every second: %s for TCP, %s for HTTP", short[0].Timeout, short[1].Timeout)
	}
}

// Normalize changes nothing if it is applied again.
func FuzzNormalize(f *testing.F) {
	f.Add("/health", "", "200")
	f.Add("http://[::1]:1/x", "", "200-299,304")
	f.Add("", ":80", "100-599, 429")
	f.Fuzz(func(t *testing.T, http, tcp, healthy string) {
		failed := false
		report := func(string, any, string) { failed = true }
		once := complete(api.ServiceCheck{HTTP: http, TCP: tcp, Healthy: healthy}, report)
		if failed {
			return
		}
		if again := complete(once, report); failed || again != once {
			t.Fatalf("%+v became %+v", once, again)
		}
	})
}
