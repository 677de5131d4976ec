package redis

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/eval"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/engine"
	"github.com/rondel-project/rondel/agent/store/session"
)

// soon is how long tests wait for what must happen, on a busy machine.
const soon = 2 * time.Minute

// owner is the owner of all sessions.
type owner struct {
	executor *eval.Executor
	numbered uint64 // writes
	now      int64  // its clock
	renewed  int    // keys, by Read
	mu       sync.Mutex
	records  map[session.ID]*session.Record
	started  []string
	hold     bool                                     // operations wait for release
	held     []func()                                 // that wait
	answer   func(*session.Request) *session.Response // instead of the record's; nil: none
	table    ring.Table                               // in which it is member 1
}

// externalStore returns an owner whose cluster commits one key at a time.
func externalStore() *owner {
	o := &owner{}
	o.table.Settings.UseBackend([16]byte{1})
	return o
}

func (o *owner) Start(req *session.Request, w session.Waiter) {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, key, _ := req.ID.Key()
	o.started = append(o.started, key)
	if o.hold {
		o.held = append(o.held, func() { w.Answered(o.do(req)) })
		return
	}
	r := o.do(req)
	o.mu.Unlock()
	if r.Code == session.CodeYield && req.Reach != session.OneKey {
		go func() { w.Answered(o.runBatch(req)) }()
	} else {
		w.Answered(r)
	}
	o.mu.Lock()
}

func (o *owner) StartAll(all []session.Operation) {
	for _, x := range all {
		o.Start(x.Req, x.To)
	}
}

func (o *owner) do(req *session.Request) *session.Response {
	if req.AutoOp && req.Op == (session.OpID{}) {
		o.numbered++
		req.Op = session.Numbered(session.Serial{Entry: 2, Number: o.numbered, Mark: o.numbered})
	}
	if o.answer != nil {
		if r := o.answer(req); r != nil {
			return r
		}
	}
	rec := o.records[req.ID]
	if !req.Kind.Mutates() {
		if rec == nil || rec.Dead {
			return session.Fail(session.NotFound, "", "")
		}
		return &session.Response{Status: session.OK, Version: rec.Version(), Record: rec, Left: rec.TTL}
	}
	env := o.env(rec)
	c, r := session.Apply(rec, req, env)
	if r.Code == session.CodeYield && req.Reach == session.AnyKey && !req.MayYield { // a real owner runs it as a batch
		whole := *req
		whole.Reach = session.OneKey
		c, r = session.Apply(rec, &whole, env)
	}
	if c != nil && c.Next != nil {
		o.records[req.ID] = c.Next
	}
	return r
}

func (o *owner) env(rec *session.Record) session.Env {
	env := session.Env{Now: o.now, MaxSize: 1 << 20, FreeMemory: 1 << 20, MaxAge: 24 * time.Hour, Wall: time.Now().UnixMilli(), MayCreate: true, Run: command.Execute}
	if rec != nil {
		env.Left = rec.TTL
	}
	return env
}

// release lets the first operation that waits go on, and returns its key.
func (o *owner) release(t *testing.T) {
	t.Helper()
	await(t, func() bool { o.mu.Lock(); defer o.mu.Unlock(); return len(o.held) > 0 })
	o.mu.Lock()
	next := o.held[0]
	o.held = o.held[1:]
	o.mu.Unlock()
	next()
}

func (o *owner) keys() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return strings.Join(o.started, " ")
}

func (o *owner) Read(all []session.Lookup) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.hold || o.answer != nil {
		return
	}
	for i := range all {
		x := &all[i]
		_, key, _ := x.ID.Key()
		if strings.HasPrefix(key, "later") { // only Start finds it
			continue
		}
		if x.Renewal != nil && !o.renew(x) {
			continue
		}
		o.started = append(o.started, key)
		if rec := o.records[x.ID]; rec != nil && !rec.Dead {
			x.Record, x.Left = rec, rec.TTL
		}
		x.Known = true
	}
}

// renew does a lookup's renewal if the idle time stays.
func (o *owner) renew(x *session.Lookup) bool {
	rec := o.records[x.ID]
	if rec == nil || rec.Dead {
		return false
	}
	e := session.NewTable(0).Put(x.Slot, rec, 0, 0, rec.TTL)
	if !x.RunRenewal(e, session.Env{Left: rec.TTL, Run: command.Execute}) {
		return false
	}
	o.renewed++
	return true
}

func (o *owner) CountFlushed()                {}
func (o *owner) Drops(context.Context) string { return "none" }
func (o *owner) Flush()                       {}
func (o *owner) WallTime() time.Time          { return time.Now() }
func (o *owner) Figures() engine.Figures      { return engine.Figures{Held: len(o.keys())} }
func (o *owner) View() *engine.View {
	return &engine.View{Table: &o.table, Self: ring.Incarnation{Num: 1}}
}

func (o *owner) Scan(context.Context, session.Filter) ([]session.Summary, session.Position, error) {
	return nil, 0, nil
}

// serve serves until the test ends, and returns the address.
func serve(t testing.TB, o *owner, change ...func(*Options)) (*Server, string) {
	t.Helper()
	o.records = map[session.ID]*session.Record{}
	if len(o.table.Members) == 0 {
		for h := range o.table.Slots {
			o.table.Slots[h].Owner, o.table.Slots[h].InSync = 1, []ring.Incarnation{{Num: 1}}
		}
	}
	table, err := new(ring.Table).Apply(&ring.Change{Protocol: member.NewestProtocol}, 1)
	if err != nil {
		t.Fatal(err)
	}
	table.Members, table.Slots, table.Settings, table.Tokens = o.table.Members, o.table.Slots, o.table.Settings, o.table.Tokens
	table.Order = o.table.Order
	o.table = *table
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	loops := netloop.NewPool(netloop.Options{})
	o.executor = eval.NewExecutor()
	options := Options{
		Executor: o.executor,
		Log:      hclog.NewNullLogger(), Sessions: o, Loops: loops, MaxSession: 1 << 20, ExternalStore: o.table.Settings.HasBackend(),
		Gate: token.NewGate(secret.NewKeyring(secret.Known()), func(id token.ID) bool { return o.table.Tokens.IsRevoked(id) }),
	}
	for _, f := range change {
		f(&options)
	}
	s, ctx := New(options), t.Context()
	s.linger = soon
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx, l) }()
	t.Cleanup(func() { // the context has ended
		if err := <-done; err != nil {
			t.Error(err)
		}
		if err := loops.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, l.Addr().String()
}

// peer is a client that sends and compares bytes.
type peer struct {
	t *testing.T
	net.Conn
	in *bufio.Reader
}

func dial(t *testing.T, addr string) *peer {
	t.Helper()
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(soon))
	return &peer{t, nc, bufio.NewReader(nc)}
}

func (p *peer) send(text string) {
	p.t.Helper()
	if _, err := io.WriteString(p, text); err != nil {
		p.t.Fatal(err)
	}
}

// want reads as many bytes as are expected.
func (p *peer) want(text string) {
	p.t.Helper()
	got := make([]byte, len(text))
	n, err := io.ReadFull(p.in, got)
	if err != nil || string(got) != text {
		p.t.Fatalf("received %.200q (%v), want %.200q", got[:n], err, text)
	}
}

// ends expects the end of the connection.
func (p *peer) ends() {
	p.t.Helper()
	if b, err := p.in.ReadByte(); err == nil {
		p.t.Fatalf("received %q, want the end", b)
	}
}

// encode returns a command as clients send it.
func encode(args ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, a := range args {
		b.WriteString("$" + strconv.Itoa(len(a)) + "\r\n" + a + "\r\n")
	}
	return b.String()
}

func await(t *testing.T, ok func() bool) {
	t.Helper()
	end, tick := time.Now().Add(soon), time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for ; !ok(); <-tick.C {
		if time.Now().After(end) {
			t.Fatal("not in time")
		}
	}
}
