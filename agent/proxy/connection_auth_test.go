package proxy

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/internal/needtest"
)

// The beginnings of NTLM's first and third message, and a whole second one (MS-NLMP, section 2.2.1).
const (
	ntlmNegotiate    = "NTLM TlRMTVNTUAAB"
	ntlmChallenge    = "NTLM TlRMTVNTUAACAAAAAAAAAAAAAAACAgAAASNFZ4mrze8="
	ntlmAuthenticate = "NTLM TlRMTVNTUAAD"
)

// startNTLM starts an instance that authenticates connections: in two steps with NTLM, and in one with
// Negotiate. A logged-in connection gets a 503 for /busy.
func startNTLM(t *testing.T) *h2App {
	var states sync.Map // by connection: the path that was challenged, or true
	return startH2App(t, false, func(w http.ResponseWriter, q *http.Request) {
		state, _ := states.Load(q.RemoteAddr)
		challenge := "NTLM"
		switch auth := q.Header.Get("Authorization"); {
		case strings.HasPrefix(auth, ntlmNegotiate):
			state, challenge = q.URL.Path, ntlmChallenge
		case strings.HasPrefix(auth, ntlmAuthenticate):
			state = state == q.URL.Path
		case auth == "Negotiate ticket":
			state = true
		}
		states.Store(q.RemoteAddr, state)
		switch {
		case q.URL.Path == "/public":
		case state != true:
			w.Header().Set("WWW-Authenticate", challenge)
			http.Error(w, strings.Repeat("log in ", 1000), http.StatusUnauthorized)
		case q.URL.Path == "/busy":
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
}

// visitor is one client connection. It keeps no cookies.
type visitor struct {
	*http.Client
	t    *testing.T
	base string
}

func (v visitor) wants(status int, path, authorization string) {
	v.t.Helper()
	q := h2Request(v.t, "GET", v.base+path, nil)
	if authorization != "" {
		q.Header.Set("Authorization", authorization)
	}
	if resp, _ := h2Do(v.t, v.Client, q); resp.StatusCode != status {
		v.t.Fatalf("%s with %q: %s, want %d", path, authorization, resp.Status, status)
	}
}

func TestConnectionAuth_belongsToOneClient(t *testing.T) {
	t.Parallel()
	eachPath(t, func(t *testing.T, v version, loops int) {
		for _, way := range []string{"direct", "relayed", "h2c", "no idle connections"} {
			t.Run(way, func(t *testing.T) { testConnectionAuth(t, v, loops, way) })
		}
	})
}

func testConnectionAuth(t *testing.T, v version, loops int, way string) {
	apps := map[string]*h2App{"a1": startNTLM(t), "a2": startNTLM(t)}
	s := setup{cfg: h2cConfig(), loops: loops, tunnel: func(_ context.Context, _ member.ID, id string, _ *netloop.Loop) (net.Conn, error) {
		nc, err := net.Dial("tcp", apps[id].Listener.Addr().String())
		return struct{ net.Conn }{nc}, err
	}}
	rt := &s.cfg.Routes[0]
	rt.Retry.On, rt.Outlier.Failures = append(rt.Retry.On, "503"), 0
	if way == "no idle connections" {
		s.cfg.Limits.IdlePerInstance = 0
	}
	for id, a := range apps {
		in := a.instance(id, "http1")
		if in.Tunnel = way == "relayed"; way == "h2c" {
			in.Protocol = way
		}
		s.apps = append(s.apps, in)
	}
	r := v.start(t, s)
	visit := func() visitor { return visitor{v.client(t), t, v.scheme + "://" + r.addr} }
	public := visit()
	for _, logIn := range []func(visitor){
		func(u visitor) {
			u.wants(401, "/", "")
			u.wants(401, "/", ntlmNegotiate)
			u.wants(200, "/", ntlmAuthenticate)
		},
		func(u visitor) { u.wants(200, "/", "Negotiate ticket") },
		func(u visitor) { u.wants(503, "/busy", "Negotiate ticket") }, // at both instances
	} {
		for range 4 {
			public.wants(200, "/public", "") // fills the shared pools
		}
		user := visit()
		logIn(user)
		for range 2 {
			visit().wants(401, "/", "")
			user.wants(200, "/", "")
		}
		open := func() int { one, _ := apps["a1"].conns(); two, _ := apps["a2"].conns(); return one + two }
		before := open()
		eventually(t, "the user's connection to the instance closes", func() bool { user.CloseIdleConnections(); return open() < before })
	}
}

func TestConnectionAuth_streamsLogInAtOnce(t *testing.T) {
	t.Parallel()
	overStreams(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, h2cConfig(), []balance.Info{startNTLM(t).instance("a1", "http1")})
		user := visitor{c.c, t, c.base}
		for n := range 3 {
			user.wants(401, fmt.Sprint("/", n), ntlmNegotiate)
		}
		for n := range 3 {
			user.wants(200, fmt.Sprint("/", n), ntlmAuthenticate)
		}
	})
}

// A POST gets no shared connection that has been idle for a second. It must get its private one.
func TestConnectionAuth_outlastsAPause(t *testing.T) {
	t.Parallel()
	r := startRig(t, setup{apps: []balance.Info{startNTLM(t).instance("a1", "http1")}})
	user := visitor{h1Client(t), t, "http://" + r.addr}
	user.wants(200, "/", "Negotiate ticket")
	<-time.After(1200 * time.Millisecond)
	if resp, _ := h2Do(t, user.Client, h2Request(t, "POST", user.base, strings.NewReader("x"))); resp.StatusCode != 200 {
		t.Error(resp.Status)
	}
}

func TestConnectionAuth_withCurl(t *testing.T) {
	t.Parallel()
	curl := needtest.Program(t, "curl", "curl")
	r := startRig(t, setup{apps: []balance.Info{startNTLM(t).instance("a1", "http1"), startNTLM(t).instance("a2", "http1")}})
	url := "http://" + r.addr
	for _, how := range []string{"--ntlm", "--anyauth"} {
		if out, err := exec.CommandContext(t.Context(), curl, "-fsS", "--noproxy", "*", how, "-u", "user:password", "-d", "x", url, url).CombinedOutput(); err != nil {
			t.Fatalf("curl %s: %v: %s", how, err, out)
		}
		visitor{h1Client(t), t, url}.wants(401, "/", "")
	}
}
