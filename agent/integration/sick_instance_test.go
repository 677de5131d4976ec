package agent_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/api/pemfile"
)

func registrationOf(id string, app *httptest.Server) api.ServiceRegistration {
	addr := app.Listener.Addr().(*net.TCPAddr)
	return api.ServiceRegistration{ID: id, Name: "shop", Address: addr.IP.String(), Port: addr.Port, Protocol: "http1"}
}

// One request at one proxy finds out that an instance hangs. Then the other proxy avoids it too.
func TestHangingInstance_losesItsUsersAtAllProxies(t *testing.T) {
	t.Parallel()
	var hangs atomic.Bool
	var cookies atomic.Int32 // in probes
	thaw := make(chan struct{})
	endFreeze := sync.OnceFunc(func() { close(thaw) })
	defer endFreeze()
	s := &site{}
	for _, id := range []string{"good", "bad"} {
		app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path == "/" {
				cookies.Add(int32(len(q.Cookies())))
			}
			if id == "bad" && hangs.Load() {
				<-thaw
			}
			w.Header().Set("Instance", id)
		}))
		t.Cleanup(app.Close)
		s.addAgent(t, 2, func(cfg *config.Runtime) { cfg.Services = []api.ServiceRegistration{registrationOf(id, app)} })
	}
	s.awaitPorts(t)
	visit := func(at int, cookie *http.Cookie) (instance string, set []*http.Cookie) {
		q, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+proxyOf(s.agents[at])+"/page", nil)
		if cookie != nil {
			q.AddCookie(cookie)
		}
		q.Close = true
		resp, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Error(err)
			return "", nil
		}
		_ = resp.Body.Close()
		return resp.Header.Get("Instance"), resp.Cookies()
	}
	var user *http.Cookie
	for _, want := range []string{"good", "bad"} {
		s.await(t, "a user is at "+want, func() bool {
			instance, set := visit(0, nil)
			if len(set) > 0 {
				user = set[0]
			}
			return instance == want && len(set) > 0
		})
	}
	hangs.Store(true)
	waiting := make(chan string, 1)
	go func() {
		instance, _ := visit(0, user)
		waiting <- instance
	}()
	isEjected := func(at int) bool {
		for _, i := range s.agents[at].Frontend.Instances() {
			if !i.EjectedUntil.IsZero() {
				return i.ID == "bad"
			}
		}
		return false
	}
	const finding = "leaves its requests waiting"
	s.await(t, "both proxies know", func() bool {
		faults := s.agents[1].Frontend.Faults()
		return isEjected(0) && isEjected(1) && len(faults) == 1 && faults[0].Instance == "bad" && strings.Contains(faults[0].What, finding)
	})
	if instance, _ := visit(0, user); instance != "good" {
		t.Errorf("the user's next request was answered by %q", instance)
	}
	endFreeze()
	if instance := <-waiting; instance != "bad" { // a second attempt could be overwritten by the first
		t.Errorf("the waiting request was answered by %q", instance)
	}
	s.await(t, "it is back", func() bool {
		isBack, faults := !isEjected(0), s.agents[0].Frontend.Faults()
		if isBack && len(faults) > 0 && !faults[0].IsAvoided {
			t.Fatal("users are said to get errors after the thaw")
		}
		return isBack && !isEjected(1) && len(faults) == 0
	})
	if cookies.Load() > 0 {
		t.Error("a probe had cookies")
	}
}

// Each service has its own CA, name and client certificate, for requests and for checks.
func TestInstanceTLS_ofEachService(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cert, key := writeCertificate(t, dir, "one.example")
	pair, err := pemfile.KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { _, _ = io.WriteString(w, q.TLS.ServerName) }))
	app.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	app.StartTLS()
	t.Cleanup(app.Close)
	client := fmt.Sprintf("cert_file = %q\nkey_file = %q\n", cert, key)
	cases := map[string]struct{ block, problem string }{
		"verified":   {client + fmt.Sprintf("ca_file = %q", cert), ""},
		"unverified": {client + "skip_verify = true", ""},
		"other-ca":   {client, "unknown authority"},
		"other-name": {client + fmt.Sprintf("ca_file = %q\nserver_name = \"two.example\"", cert), "not two.example"},
		"anonymous":  {"skip_verify = true", "certificate required"},
	}
	text, blocks := "", ""
	for name, c := range cases {
		port := app.Listener.Addr().(*net.TCPAddr).Port
		text += fmt.Sprintf("service %q {\naddress = \"127.0.0.1\"\nport = %d\nprotocol = \"https\"\n}\nroute %[1]q { path = \"/%[1]s\" }\n", name, port)
		blocks += fmt.Sprintf("instance_tls %q {\n%s\n}\n", name, c.block)
	}
	file := filepath.Join(dir, "site.hcl")
	if err := os.WriteFile(file, []byte(text+"proxy {\ninstance_server_name = \"one.example\"\n"+blocks+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := config.Load(config.Options{Host: config.Host{Name: "m1"}, Paths: []string{file}, Flags: []config.Setting{{Option: "dev", Value: "true"}}})
	if err != nil {
		t.Fatal(err)
	}
	s := &site{}
	s.addAgent(t, 1, func(cfg *config.Runtime) {
		cfg.Services, cfg.Routes, cfg.Proxy.InstanceTLS = loaded.Runtime.Services, loaded.Runtime.Routes, loaded.Runtime.Proxy.InstanceTLS
	})
	s.awaitPorts(t)
	a := s.agents[0]
	for _, i := range a.Services.Services() {
		problem := cases[i.Name].problem
		s.await(t, "the check and a request of "+i.Name+" agree", func() bool {
			r, _ := s.ask(t, a, "/"+i.Name, "")
			for _, now := range a.Frontend.Instances() {
				if now.ID == i.ID && (now.Health == "passing") == (problem == "") && strings.Contains(now.Reason, problem) {
					return (r.status == 200 && r.body == "one.example") == (problem == "")
				}
			}
			return false
		})
	}
}
