package agent_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/api"
)

// site is three agents on real sockets and the instances of one shop.
type site struct {
	agents []*agenttest.Local
	shops  []*shop
}

// shop is an instance that keeps its users' carts in their sessions, at the agent on its
// machine.
type shop struct {
	name  string
	id    string // of its registration
	agent *agenttest.Local
	srv   *httptest.Server

	held, hold chan struct{} // of /later: it has begun, and may end
}

func newSite(t *testing.T, agents, shops int, configure ...func(*config.Runtime)) *site {
	t.Helper()
	s := &site{}
	for range agents {
		s.addAgent(t, agents, configure...)
	}
	for n := range shops {
		s.addShop(t, fmt.Sprintf("shop%d", n+1), s.agents[n%agents])
	}
	s.ready(t)
	return s
}

func (s *site) ready(t *testing.T) {
	t.Helper()
	s.awaitPorts(t)
	s.await(t, "all proxies know all shops and can make ids", func() bool {
		for _, a := range s.agents {
			if len(a.Frontend.Instances()) != len(s.shops) {
				return false
			}
			if _, cookies := s.ask(t, a, "/", ""); len(cookies) != 1 {
				return false
			}
			if !s.allServe(t, a) {
				return false
			}
		}
		return true
	})
	// An unused slot may get another owner, and clients would follow. An agent's position in
	// the ring decides where its round robin begins.
	s.await(t, "no slot moves any more", s.rests)
}

func (s *site) addAgent(t testing.TB, expect int, configure ...func(*config.Runtime)) {
	t.Helper()
	s.agents = append(s.agents, agenttest.Start(t, fmt.Sprintf("m%d", len(s.agents)+1), expect, s.agents, configure...))
}

func (s *site) addShop(t *testing.T, name string, a *agenttest.Local) *shop {
	t.Helper()
	sh := &shop{name: name, agent: a, held: make(chan struct{}), hold: make(chan struct{})}
	sh.srv = listenAlone(t, sh)
	s.shops = append(s.shops, sh)
	sh.register(t)
	return sh
}

func (sh *shop) register(t *testing.T) {
	t.Helper()
	sh.id = sh.name
	addr := sh.srv.Listener.Addr().(*net.TCPAddr)
	_, err := sh.agent.Services.Register(api.ServiceRegistration{
		ID: sh.id, Name: "shop", Address: addr.IP.String(), Port: addr.Port,
		Checks: []api.ServiceCheck{{TTL: api.Duration(time.Hour)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	sh.feels(t, "passing")
}

// feels sets the shop's health. There is no active check: on a busy machine its responses
// would sometimes be late.
func (sh *shop) feels(t *testing.T, status string) {
	t.Helper()
	if err := sh.agent.Services.Report(sh.id, httpapi.HeartBeat{Status: status}); err != nil {
		t.Fatal(err)
	}
}

// ServeHTTP implements http.Handler.
func (sh *shop) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	id := q.Header.Get("Rondel-Session")
	w.Header().Set("Shop", sh.name)
	w.Header().Set("Seen-Session", id)
	switch q.URL.Path {
	case "/put":
		sh.api(w, q, "PATCH", id, `{"Attributes":{"cart":"`+q.URL.RawQuery+`"}}`)
	case "/later":
		close(sh.held)
		<-sh.hold
		sh.api(w, q, "PATCH", id, `{"Attributes":{"cart":"`+q.URL.RawQuery+`"}}`)
	case "/get":
		sh.api(w, q, "GET", id, "")
	case "/login":
		sh.api(w, q, "POST", id+"/rotate", "")
	case "/logout":
		w.Header().Set("Rondel-Session", "drop")
		sh.api(w, q, "DELETE", id, "")
	case "/give":
		http.SetCookie(w, &http.Cookie{Name: "JSESSIONID", Value: q.URL.RawQuery, Path: "/"})
	case "/headers":
		json.NewEncoder(w).Encode(q.Header)
	case "/events":
		w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
		io.WriteString(w, "data: first\n\n")
		w.(http.Flusher).Flush()
		<-q.Context().Done()
	case "/socket":
		c, err := websocket.Accept(w, q, nil)
		if err != nil {
			return
		}
		defer c.CloseNow()
		for {
			kind, b, err := c.Read(q.Context())
			if err != nil || c.Write(q.Context(), kind, append([]byte(sh.name+" "), b...)) != nil {
				return
			}
		}
	}
}

// api sends a request to the agent on the shop's machine and returns its response, with the
// new id for the client if there is one. It repeats the request while the outcome is
// unknown.
func (sh *shop) api(w http.ResponseWriter, q *http.Request, method, path, body string) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	status, b := 0, []byte(nil)
	for end := time.Now().Add(time.Minute); ; <-tick.C {
		var err error
		if status, b, err = sh.once(q, method, path, body); err != nil {
			http.Error(w, err.Error(), 599)
			return
		}
		if status != 503 && status != 504 || time.Now().After(end) {
			break
		}
	}
	var response struct{ ID string }
	if method == "POST" && json.Unmarshal(b, &response) == nil {
		w.Header().Set("Rondel-Session", response.ID)
	}
	w.WriteHeader(status)
	w.Write(b)
}

func (sh *shop) once(q *http.Request, method, path, body string) (status int, response []byte, err error) {
	r, err := http.NewRequestWithContext(q.Context(), method, "http://"+sh.agent.API.All[0].Addr().String()+"/v1/sessions/"+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Idempotency-Key", q.Header.Get("Rondel-Request-Id"))
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	response, err = io.ReadAll(resp.Body)
	return resp.StatusCode, response, err
}

type reply struct {
	status int
	shop   string
	seen   string // the session that the shop got
	body   string
	header http.Header
}

func proxyOf(a *agenttest.Local) string { return a.Frontend.Addrs()[0] }

// ask sends a request to an agent's proxy, on a new connection.
func (s *site) ask(t *testing.T, a *agenttest.Local, path, cookie string) (reply, []*http.Cookie) {
	t.Helper()
	q, err := http.NewRequest("GET", "http://"+proxyOf(a)+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Close = true
	if cookie != "" {
		q.Header.Set("Cookie", "RONDEL="+cookie)
	}
	q.Header.Set("X-Forwarded-For", "203.0.113.9")
	q.Header.Set("Rondel-Session", "of my own")
	resp, err := http.DefaultTransport.RoundTrip(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply{resp.StatusCode, resp.Header.Get("Shop"), resp.Header.Get("Seen-Session"), string(b), resp.Header}, resp.Cookies()
}

// client creates a new client through an agent, and returns the value of its cookie.
func (s *site) client(t *testing.T, a *agenttest.Local) (cookie string, first reply) {
	t.Helper()
	r, cookies := s.ask(t, a, "/", "")
	if r.status != 200 || len(cookies) != 1 {
		t.Fatalf("a new client got %d and cookies %v", r.status, cookies)
	}
	return cookies[0].Value, r
}

// spread creates n new clients through an agent, and counts how many each shop got.
func (s *site) spread(t *testing.T, a *agenttest.Local, n int) map[string]int {
	t.Helper()
	got := map[string]int{}
	for range n {
		_, r := s.client(t, a)
		got[r.shop]++
	}
	return got
}

func (s *site) allServe(t *testing.T, a *agenttest.Local) bool {
	t.Helper()
	got := map[string]bool{}
	for range s.shops {
		if r, _ := s.ask(t, a, "/", ""); r.status == 200 {
			got[r.shop] = true
		}
	}
	return len(got) == len(s.shops)
}

func (s *site) await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(2 * time.Minute); !ok(); <-tick.C {
		if time.Now().After(end) {
			t.Fatalf("not in time: %s", what)
		}
	}
}

// everywhere waits until each agent's proxy sends new clients to a shop, or no longer does,
// and logs how long that took.
func (s *site) everywhere(t *testing.T, what string, sh *shop, serves bool) {
	t.Helper()
	began := time.Now()
	for _, a := range s.agents {
		s.await(t, what, func() bool {
			for range 2 * len(s.shops) {
				if r, _ := s.ask(t, a, "/", ""); r.shop == sh.name {
					return serves
				}
			}
			return !serves
		})
	}
	t.Logf("%s: everywhere after %s", what, time.Since(began).Round(time.Millisecond))
}

// rests reports whether all agents have the same table, every slot is at its home with all
// copies, and all shares are equal.
func (s *site) rests() bool {
	t := s.agents[0].Sessions.View().Table
	for _, a := range s.agents {
		if a.Sessions.View().Table.Epoch != t.Epoch {
			return false
		}
	}
	owned := map[member.Number]int{}
	for h := range t.Slots {
		slot := &t.Slots[h]
		if slot.Owner != slot.Home || len(slot.InSync) < min(3, len(s.agents)) {
			return false
		}
		owned[slot.Owner]++
	}
	least, most := len(t.Slots), 0
	for i := range t.Members {
		n := owned[t.Members[i].Num]
		least, most = min(least, n), max(most, n)
	}
	return most-least <= 1
}

// listenAlone starts a server at an address of its own. It ends with the test.
func listenAlone(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	l, err := net.Listen("tcp", netip.AddrPortFrom(agenttest.OwnLoopback(), 0).String())
	if err != nil {
		t.Fatal(err)
	}
	srv := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
	srv.Start()
	t.Cleanup(srv.Close)
	return srv
}

// awaitPorts has to precede the first request: an agent that is slow to join closes its port meanwhile.
func (s *site) awaitPorts(t *testing.T) {
	t.Helper()
	for _, a := range s.agents {
		s.await(t, a.Name+" is a member", func() bool { return !a.Sessions.View().Keys.Empty() })
		s.await(t, a.Name+" listens", func() bool {
			nc, err := net.Dial("tcp", proxyOf(a))
			return err == nil && nc.Close() == nil
		})
	}
}
