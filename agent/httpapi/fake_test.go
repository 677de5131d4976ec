package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/status/verdict"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/logtest"
)

// engine is a session engine for one member: the rules of package session, applied to a
// map.
type engine struct {
	mu       sync.Mutex // guards all below
	keys     *session.Keyring
	recs     map[session.ID]*session.Record
	calls    int
	last     *session.Request
	response *session.Response // if set, replaces the engine
	mintErr  error
	maxSize  int
	now      int64
}

func newEngine() *engine {
	return &engine{
		keys:    session.NewKeyring([]ring.Key{{ID: 1, Secret: [32]byte{1}}}),
		recs:    make(map[session.ID]*session.Record),
		maxSize: DefaultMaxSession,
	}
}

func (e *engine) do(req *session.Request) *session.Response {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls++
	e.last = req
	e.now++
	if e.response != nil {
		return e.response
	}
	if _, err := e.keys.Parse(string(req.ID)); err != nil {
		return session.Fail(session.NotFound, "unknown_session", "no such session")
	}
	rec := e.recs[req.ID]
	if !req.Kind.Mutates() {
		return e.read(rec, req)
	}
	change, resp := session.Apply(rec, req, session.Env{
		Gen:     session.Gen{Epoch: 7},
		Now:     e.now,
		Wall:    1_700_000_000_000,
		MaxSize: e.maxSize,
		TTL:     30 * time.Minute,
		MaxAge:  24 * time.Hour,
	})
	if change != nil {
		e.recs[req.ID] = change.Next
		if change.Twin != nil {
			e.recs[change.Twin.ID] = change.Twin
		}
		resp.Record = change.Next
	}
	resp.OwnerName, resp.ReplicaNames, resp.Left = "m1", []string{"m2", "m3"}, 30*time.Minute
	return resp
}

func (e *engine) Start(req *session.Request, w session.Waiter) { w.Answered(e.do(req)) }

func (e *engine) Flush() {}

func (e *engine) read(rec *session.Record, req *session.Request) *session.Response {
	if rec == nil || rec.Dead {
		return session.Fail(session.NotFound, "unknown_session", "no such session")
	}
	resp := &session.Response{
		Status: session.OK, ID: rec.ID, Version: rec.Version(), Stale: req.Stale,
		OwnerName: "m1", ReplicaNames: []string{"m2", "m3"}, Left: 30 * time.Minute,
	}
	switch req.Kind {
	case session.GetAttr:
		if resp.Attr = rec.Attr(req.Name); resp.Attr == nil {
			return session.Fail(session.NoAttr, "unknown_attribute", "the session has no such attribute")
		}
	default:
		resp.Record = rec
	}
	return resp
}

func (e *engine) Mint() (session.ID, error) {
	if e.mintErr != nil {
		return "", e.mintErr
	}
	return e.keys.Mint(3, time.Now()), nil
}

func (e *engine) Keys() *session.Keyring { return e.keys }

func (e *engine) MintBeside(id session.ID) (session.ID, error) {
	p, err := e.keys.Parse(string(id))
	if err != nil {
		return "", err
	}
	return e.keys.Mint(p.Slot, time.Now()), nil
}

func (e *engine) Drops(context.Context) string { return "none" }

func (e *engine) WallTime() time.Time { return time.Now() }

func (e *engine) Copies(context.Context, session.ID) (string, []api.SessionCopy) {
	return "m1", []api.SessionCopy{{Member: "m1", State: "owner", Version: 2}, {Member: "m2", State: "copy", Version: 2}}
}

func (e *engine) List(_ context.Context, o session.Filter) ([]session.Summary, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var out []session.Summary
	for id, rec := range e.recs {
		if !rec.Dead && string(id) > o.After && strings.HasPrefix(string(id), o.Prefix) &&
			(o.Group == "" || o.Group == rec.Labels().Group) && (o.Principal == "" || o.Principal == rec.Labels().Principal) {
			out = append(out, rec.Summary())
		}
	}
	slices.SortFunc(out, func(a, b session.Summary) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return out[:min(len(out), o.Limit)], nil
}

func (e *engine) lastRequest() *session.Request {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.last
}

func (e *engine) count() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.calls
}

// testIndex is an index that tests increment.
type testIndex struct {
	mu      sync.Mutex // guards all below
	index   uint64
	changed chan struct{}
}

func newWatched(index uint64) *testIndex {
	return &testIndex{index: index, changed: make(chan struct{})}
}

func (w *testIndex) Watch() (uint64, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.index, w.changed
}

func (w *testIndex) push() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.index++
	close(w.changed)
	w.changed = make(chan struct{})
}

// cluster provides everything except the session engine.
type cluster struct {
	memberIndex, ringIndex, catalogIndex *testIndex

	mu        sync.Mutex // guards all below
	members   []api.Member
	table     *ring.Table
	leader    string
	services  []api.Service
	instances []api.CatalogInstance
	calls     []string
	fail      error
	unready   []string
	findings  []verdict.Finding
}

func newCluster() *cluster {
	t := &ring.Table{Epoch: 42, Order: []member.Number{2, 1}}
	for i, name := range []string{"m1", "m2"} {
		t.Members = append(t.Members, ring.Member{Num: member.Number(i + 1), Name: name, State: ring.Up})
	}
	for h := range t.Slots {
		n := member.Number(1 + h%2)
		t.Slots[h] = ring.SlotState{Home: n, Owner: n, InSync: []ring.Incarnation{{Num: 1}, {Num: 2}}}
	}
	return &cluster{
		memberIndex: newWatched(5), ringIndex: newWatched(42), catalogIndex: newWatched(9),
		members: []api.Member{
			{Name: "m2", Addr: "10.0.0.2", Port: 8701, Status: "alive", Role: "voter", Sessions: 4},
			{Name: "m1", Addr: "10.0.0.1", Port: 8701, Status: "alive", Role: "leader", Sessions: 3},
		},
		table:  t,
		leader: "m1",
		instances: []api.CatalogInstance{
			{ID: "shop:2", Name: "shop", Member: "m2", Health: "critical"},
			{ID: "shop:1", Name: "shop", Member: "m1", Health: "passing", Tags: []string{"b", "a"}},
			{ID: "blog", Name: "blog", Member: "m1", Health: "passing", Maintenance: true},
		},
	}
}

func (c *cluster) called(format string, args ...any) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, fmt.Sprintf(format, args...))
	return c.fail
}

func (c *cluster) lastCall() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.calls) == 0 {
		return ""
	}
	return c.calls[len(c.calls)-1]
}

// change edits the cluster, which a running server reads at any time.
func (c *cluster) change(edit func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	edit()
}

// changeTable publishes an edited copy, since a table that was published does not change.
func (c *cluster) changeTable(edit func(*ring.Table)) {
	c.change(func() {
		next := *c.table
		next.Members = slices.Clone(next.Members)
		edit(&next)
		c.table = &next
	})
}

type fakeMembers struct{ *cluster }

func (f fakeMembers) Watch() (uint64, <-chan struct{}) { return f.memberIndex.Watch() }
func (f fakeMembers) Members() []api.Member {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.members)
}
func (f fakeMembers) Join(_ context.Context, addr string) error { return f.called("join %s", addr) }
func (f fakeMembers) ForceLeave(_ context.Context, name string, prune bool) error {
	return f.called("force-leave %s %v", name, prune)
}

type fakeRing struct{ *cluster }

func (f fakeRing) Watch() (uint64, <-chan struct{}) { return f.ringIndex.Watch() }
func (f fakeRing) Table() *ring.Table {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.table
}
func (f fakeRing) Leader() string               { return f.leader }
func (f fakeRing) Missing() []api.MissingCopies { return nil }

func (f fakeRing) CountSessions() (int, bool) { return 0, true }

func (f fakeRing) Loss(context.Context, []string) (api.Loss, error) { return api.Loss{}, nil }

func (f fakeRing) LossByLeaving(context.Context, bool) api.Loss { return api.Loss{} }
func (f fakeRing) Locate(key string) (ring.Slot, error) {
	return ring.Slot(len(key)), f.called("locate %s", key)
}

func (f fakeRing) Drain(_ context.Context, node string, on bool) (api.DrainResult, error) {
	return api.DrainResult{Node: "m1", Draining: on, Epoch: 43}, f.called("drain %q %v", node, on)
}

func (f fakeRing) Rebalance(context.Context) (api.MoveResult, error) {
	return api.MoveResult{Moved: 7, Epoch: 43}, f.called("rebalance")
}

func (f fakeRing) Move(_ context.Context, slots int, from, to string) (api.MoveResult, error) {
	return api.MoveResult{Moved: slots, Epoch: 43}, f.called("move %d %s %s", slots, from, to)
}

func (f fakeRing) PutToken(_ context.Context, t ring.Token) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *f.table
	next.Tokens.List = append(slices.DeleteFunc(slices.Clone(f.table.Tokens.List), func(x ring.Token) bool { return x.ID == t.ID }), t)
	f.table = &next
	return nil
}

type fakeSecrets struct{ *cluster }

func (f fakeSecrets) Keyring(context.Context) (api.Keyring, error) {
	return api.Keyring{Members: 3}, nil
}
func (f fakeSecrets) InstallSecret(_ context.Context, text string) (api.Keyring, error) {
	return api.Keyring{Members: 3}, f.called("install %s", text)
}
func (f fakeSecrets) UseSecret(_ context.Context, id string) (api.Keyring, error) {
	return api.Keyring{Members: 3}, f.called("use %s", id)
}
func (f fakeSecrets) RemoveSecret(_ context.Context, id string) (api.Keyring, error) {
	return api.Keyring{Members: 3}, f.called("remove %s", id)
}

type fakeServices struct{ *cluster }

func (f fakeServices) Services() []api.Service {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.services
}

func (f fakeServices) Register(r api.ServiceRegistration) (api.RegisterResult, error) {
	weight := -1 // not set
	if r.Weight != nil {
		weight = *r.Weight
	}
	r.Weight = nil
	return api.RegisterResult{}, f.called("register %+v weight %d", r, weight)
}
func (f fakeServices) DeployAt(_ context.Context, _, id string, d api.Deployment, dryRun bool) (api.DeployResult, error) {
	return api.DeployResult{}, f.called("deploy %s %d %v", id, d.Port, dryRun)
}

func (f fakeServices) Deregister(id string) error { return f.called("deregister %s", id) }
func (f fakeServices) SetMaintenanceAt(_ context.Context, node, id string, m Maintenance) error {
	return f.SetMaintenance(id+" at "+node, m)
}

func (f fakeServices) SetMaintenance(id string, m Maintenance) error {
	return f.called("maintenance %s %+v", id, m)
}
func (f fakeServices) SetLoad(id string, load float64) error {
	return f.called("load %s %v", id, load)
}
func (f fakeServices) SetWeight(id string, weight int) error {
	return f.called("weight %s %d", id, weight)
}
func (f fakeServices) SetWeightAt(_ context.Context, node, id string, weight int) error {
	return f.SetWeight(id+" at "+node, weight)
}
func (f fakeServices) Report(id string, b HeartBeat) error {
	load := ""
	if b.Load != nil {
		load = fmt.Sprintf("load %v", *b.Load)
	}
	return f.called("check %s %s %s%s", id, b.Status, b.Note, load)
}

type fakeCatalog struct{ *cluster }

func (f fakeCatalog) Watch() (uint64, <-chan struct{}) { return f.catalogIndex.Watch() }
func (f fakeCatalog) Instances() []api.CatalogInstance { return f.instances }
func (f fakeServices) DeploymentsAt(_ context.Context, node, id string) ([]api.PastDeployment, error) {
	return []api.PastDeployment{}, f.called("deployments %s %s", node, id)
}
func (f fakeServices) TrafficAt(_ context.Context, _, id string) (api.ServiceTraffic, error) {
	return api.ServiceTraffic{InFlight: 2, Members: []string{"m2"}}, f.called("traffic %s", id)
}

func (f fakeCatalog) LastRequest(context.Context, string) *api.SessionRequest {
	return &api.SessionRequest{Proxy: "m2", Instance: "shop", Member: "m1", Chosen: "owner"}
}

func (f fakeCatalog) KeyNames(context.Context, []http.Cookie) []string { return nil }

func (f fakeCatalog) Routes(service string) []string { return []string{service + ".example.com/"} }

func (f fakeCatalog) Balance(ctx context.Context, service string) (api.ServiceBalance, error) {
	return api.ServiceBalance{Name: service, Even: ctx.Err() == nil}, f.called("balance %s", service)
}

func (f fakeCatalog) EvenOut(_ context.Context, service string, all bool) (api.ServiceBalance, error) {
	return api.ServiceBalance{Name: service}, f.called("even out %s %v", service, all)
}

type fakeProcess struct{ *cluster }

func (f fakeProcess) Self() api.Self { return api.Self{Member: f.members[1]} }
func (f fakeProcess) Verdict() (v verdict.Verdict) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, text := range f.unready {
		v = append(v, verdict.Finding{Check: verdict.Copies, Text: text})
	}
	return append(v, f.findings...)
}
func (f fakeProcess) RestartVerdict() verdict.Verdict       { return f.Verdict() }
func (f fakeProcess) Unserving() []string                   { return nil }
func (f fakeProcess) Leave(_ context.Context, b bool) error { return f.called("leave %v", b) }
func (f fakeProcess) Reload(context.Context) (api.ReloadResult, error) {
	return api.ReloadResult{}, f.called("reload")
}
func (f fakeProcess) Configuration(context.Context) (api.RaftConfiguration, error) {
	return api.RaftConfiguration{Leader: "m1", Index: 3, Servers: []api.RaftServer{
		{ID: "2", Node: "m2", Address: "10.0.0.2:8702", Voter: true},
		{ID: "1", Node: "m1", Address: "10.0.0.1:8702", Voter: true, Leader: true},
	}}, f.fail
}

func (f fakeProcess) RemovePeer(_ context.Context, name string) error {
	return f.called("remove peer %s", name)
}
func (f fakeProcess) TransferLeader(_ context.Context, name string) (api.LeaderResult, error) {
	return api.LeaderResult{Leader: "m2"}, f.called("transfer to %s", name)
}

func (f fakeProcess) Recover(_ context.Context, lost []string) (api.RaftRecovery, error) {
	return api.RaftRecovery{Leader: "m1"}, f.called("recover without %v", lost)
}

type fakeSettings struct{ *cluster }

func (f fakeSettings) Settings(context.Context) (api.Settings, error) {
	return api.Settings{Values: map[string]any{"session.replicas": 2}}, f.fail
}
func (f fakeSettings) Set(_ context.Context, values map[string]string) (api.Settings, error) {
	return api.Settings{Values: map[string]any{"session.replicas": 1}}, f.called("set %v", values)
}

func (f fakeSettings) Snapshot() ([]byte, error) { return []byte("snapshot"), f.fail }
func (f fakeSettings) Restore(_ context.Context, file []byte, force bool, _ func(context.Context, []ring.Entry, bool) error) (api.Snapshot, error) {
	return api.Snapshot{Epoch: 3}, f.called("restore %s %v", file, force)
}

type fakeConfig struct{ *cluster }

func (f fakeConfig) Effective() []api.ConfigOption {
	return []api.ConfigOption{{Option: "session.ttl", Value: `"1h"`, Origin: "cluster entry session global"}}
}

func (f fakeConfig) Entries(kind string) []api.ConfigEntry {
	return append([]api.ConfigEntry{}, f.Versions(cmp.Or(kind, "route"), "shop")...)
}

func (f fakeConfig) Versions(kind, name string) []api.ConfigEntry {
	options := map[string]string{"route": `{"path":"/shop"}`, "service": `{"check":[{"http":"http://ada:pass@10.0.0.1/up?x=1"}]}`}[kind]
	if options == "" || name != "shop" {
		return nil
	}
	return []api.ConfigEntry{{Kind: kind, Name: name, Version: 7, Options: []byte(options)}}
}

func (f fakeConfig) Write(_ context.Context, changes []api.ConfigWrite, dry bool) (api.ConfigResult, error) {
	text, err := json.Marshal(changes)
	if err != nil {
		return api.ConfigResult{}, err
	}
	return api.ConfigResult{}, f.called("write %s dry=%v", text, dry)
}

func (f fakeConfig) Check(context.Context, []ring.Entry, bool) error { return f.fail }

// harness is a server with fakes for the rest of the agent.
type harness struct {
	t       testing.TB
	engine  *engine
	cluster *cluster
	log     hclog.InterceptLogger
	logText *logtest.Buffer
	metrics *prometheus.Registry
	server  *Server
	run     func(context.Context, ...net.Listener) error // the server's
	base    func() string                                // address of the server, which runs until the test ends
}

func newHarness(t testing.TB) *harness {
	t.Helper()
	h := &harness{t: t, engine: newEngine(), cluster: newCluster(), logText: &logtest.Buffer{}, metrics: prometheus.NewRegistry()}
	h.log = hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "rondel", Level: hclog.Trace, Output: h.logText})
	loops := netloop.NewPool(netloop.Options{})
	t.Cleanup(func() {
		if err := loops.Close(); err != nil {
			t.Error(err)
		}
	})
	h.base = sync.OnceValue(func() string { return h.serve() })
	keyring := secret.NewKeyring(secret.New())
	h.server = New(Options{
		Keyring:   keyring,
		Gate:      token.NewGate(keyring, func(id token.ID) bool { return fakeRing{h.cluster}.Table().Tokens.IsRevoked(id) }),
		Logger:    h.log,
		Process:   fakeProcess{h.cluster},
		Members:   fakeMembers{h.cluster},
		Ring:      fakeRing{h.cluster},
		Moves:     fakeRing{h.cluster},
		Settings:  fakeSettings{h.cluster},
		Config:    fakeConfig{h.cluster},
		Sessions:  h.engine,
		Services:  fakeServices{h.cluster},
		Checks:    fakeServices{h.cluster},
		Catalog:   fakeCatalog{h.cluster},
		Raft:      fakeProcess{h.cluster},
		Logs:      h.log,
		Metrics:   h.metrics,
		Tokens:    fakeRing{h.cluster},
		Secrets:   fakeSecrets{h.cluster},
		Doctor:    fakeDoctor{},
		Snapshots: fakeSettings{h.cluster},
		Loops:     loops,

		Anonymous: token.Operator,
		Node:      "web1",
		Hosts:     []string{"agent.example.com"},
	})
	h.run = h.server.Run
	return h
}

// do sends a request on a new connection. The target is used unchanged.
func (h *harness) do(method, target, body string, headers ...string) *httptest.ResponseRecorder {
	h.t.Helper()
	text := method + " " + target + " HTTP/1.1\r\n"
	host := "127.0.0.1:8700"
	for i := 0; i+1 < len(headers); i += 2 {
		if headers[i] == "Host" {
			host = headers[i+1]
			continue
		}
		text += headers[i] + ": " + headers[i+1] + "\r\n"
	}
	text += "Host: " + host + "\r\n"
	if body != "" {
		text += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	client, err := net.Dial("tcp", strings.TrimPrefix(h.base(), "http://"))
	if err != nil {
		h.t.Fatal(err)
	}
	defer client.Close()
	client.SetDeadline(time.Now().Add(time.Minute))
	go io.WriteString(client, text+"\r\n"+body) // ends with the connection
	resp, err := http.ReadResponse(bufio.NewReader(client), &http.Request{Method: method})
	if err != nil {
		h.t.Fatalf("%s %s: %v", method, target, err)
	}
	w := httptest.NewRecorder()
	w.Code = resp.StatusCode
	if _, err := w.Body.ReadFrom(resp.Body); err != nil {
		h.t.Fatalf("%s %s: %v", method, target, err)
	}
	resp.Header.Del("Date")
	resp.Header.Del("Connection")
	for name, values := range resp.Header {
		w.Header()[name] = values
	}
	return w
}

// want fails the test unless the response has that status and, if given, body.
func (h *harness) want(w *httptest.ResponseRecorder, status int, body ...string) *httptest.ResponseRecorder {
	h.t.Helper()
	if w.Code != status {
		h.t.Fatalf("status %d, want %d; body %.300s", w.Code, status, w.Body)
	}
	if len(body) > 0 && w.Body.String() != body[0] {
		h.t.Fatalf("body\n%.600s\nwant\n%.600s", w.Body, body[0])
	}
	return w
}

// newSession creates a session and returns its path.
func (h *harness) newSession(body string) string {
	h.t.Helper()
	return h.want(h.do("POST", "/v1/sessions", body), http.StatusCreated).Header().Get("Location")
}

// serve runs the server on a socket until the test ends.
func (h *harness) serve(more ...net.Listener) (base string) {
	h.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- h.run(ctx, append(more, l)...) }()
	h.t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			h.t.Errorf("Run: %v", err)
		}
	})
	return "http://" + l.Addr().String()
}

// raw sends bytes on a new connection and returns the whole response.
func raw(t testing.TB, base, text string) string {
	t.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(base, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	out, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// waitFor polls until a condition holds, for at most a minute.
func waitFor(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); {
		if time.Now().After(end) {
			t.Fatal("no " + what + " within a minute")
		}
		<-time.After(time.Millisecond)
	}
}

func (f fakeProcess) Warnings() []string { return nil }

type fakeDoctor struct{}

func (fakeDoctor) AddressProblem() string { return "" }

func (fakeDoctor) Examine(context.Context) (api.Diagnosis, error) {
	return api.Diagnosis{Node: "m1", Findings: []api.Finding{}}, nil
}

func (fakeDoctor) Profiles() map[string][]byte { return map[string][]byte{"heap": {1}} }

func (f fakeRing) IsCurrent() bool { return true }
