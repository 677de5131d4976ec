package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/httpapi/dispatch"
	"github.com/rondel-project/rondel/agent/httpapi/overview"
	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/api"
)

// DefaultMaxSession is what Options.MaxSession is by default.
const DefaultMaxSession = 1 << 20

// Options holds the parts of the agent that the API gives access to. All interfaces are
// needed.
type Options struct {
	Logger hclog.Logger

	Process  Process
	Members  Members
	Ring     Ring
	Moves    Moves
	Settings Settings
	Config   Config
	Sessions Sessions
	Services Services
	Checks   Checks
	Catalog  Catalog
	Raft     Raft
	Logs     Logs
	Metrics  prometheus.Gatherer
	Tokens   Tokens
	Secrets  Secrets

	Snapshots Snapshots
	Doctor    Doctor

	Keyring   *secret.Keyring // signs tokens
	Gate      *token.Gate     // verifies them
	Anonymous token.Role      // of requests without a token; Operator: the agent is insecure
	Socket    string          // path of the listener that only operators can open; empty: none

	Node       string       // this agent's name, allowed as Host
	Hosts      []string     // api.hosts
	MaxSession int          // session.max_size; 0: DefaultMaxSession
	Page       http.Handler // for requests outside /v1; nil: 404

	IDUsed func([]byte) // gets each id that an application has chosen and reads or changes, and must not keep it; nil: nobody

	Loops *netloop.Pool // event loops for operations on sessions; nil: none
}

// Server serves the HTTP API.
type Server struct {
	log       hclog.Logger
	o         Options
	rules     atomic.Pointer[rules]
	paths     *node
	creations *creations
	recording sync.Mutex // held while the overview takes in a state
	overview  overview.Recorder
	balances  balances
	moves     moves
	ring      atomic.Pointer[countedRing]
	lineage   ring.Lineage
	exchanges sync.Pool       // of *exchange
	stopping  context.Context // ends with Run, and ends streams and waiting reads
	stop      context.CancelFunc
	address   netip.AddrPort // set by Run

	monitors atomic.Int32 // readers of the log at a level that shows requests
	// explanations limits those without a token: each asks all members.
	explanations clientLimits

	waiting    atomic.Int64 // streams and waiting reads without a token
	maxWaiting int          // 0: any number
}

// New returns a server that serves nothing until Run.
func New(o Options) *Server {
	s := &Server{
		log:        o.Logger.Named("http"),
		o:          o,
		creations:  newCreations(),
		balances:   balances{recent: map[string]balance{}},
		maxWaiting: dispatch.MaxConnections() / 2,

		explanations: clientLimits{rate: 5, burst: 20}, // a second, at once
	}
	s.Reload(o.Hosts, o.MaxSession, o.Anonymous)
	s.exchanges.New = func() any { return new(exchange) }
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.paths = newTree(s.endpoints())
	return s
}

// rules are what a reload changes.
type rules struct {
	origins    origins
	maxSession int
	anonymous  token.Role
}

// Reload changes api.hosts, session.max_size and api.anonymous, given as in Options.
func (s *Server) Reload(hosts []string, maxSession int, anonymous token.Role) {
	if maxSession == 0 {
		maxSession = DefaultMaxSession
	}
	s.rules.Store(&rules{newOrigins(s.o.Node, hosts), maxSession, anonymous})
}

// Run serves on the listeners until ctx ends, and then gives requests that have begun a
// few seconds to end. It closes the listeners. It can be called once.
func (s *Server) Run(ctx context.Context, listeners ...net.Listener) error {
	s.address = addressOf(listeners)
	defer context.AfterFunc(ctx, s.stop)()
	var observing sync.WaitGroup
	defer observing.Wait()
	defer s.stop()
	observing.Go(s.observe)
	return dispatch.New(dispatch.Options{Log: s.log, Handler: s, Operations: s, Loops: s.o.Loops}).Run(ctx, listeners...)
}

// ServeHTTP handles one request that net/http carries.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	req := newRequest(w, r)
	if err := s.serve(req); err != nil {
		e := s.toAPI(req.endpoint, r.Method, err)
		if req.w.status == 0 {
			var out response
			out.refuse(&req.parameters, e)
			out.write(req.w, r.Method)
		}
	}
	if s.logsRequests() {
		s.logRequest(req.endpoint, r.Method, req.w.status, began)
	}
}

// logsRequests reports whether requests are logged at the present level.
func (s *Server) logsRequests() bool { return s.log.IsDebug() || s.monitors.Load() > 0 }

// logRequest logs the pattern of the path. The path itself contains session ids.
func (s *Server) logRequest(e *endpoint, method string, status int, began time.Time) {
	s.log.Debug("request", "method", method, "route", e.route(), "status", status, "duration", time.Since(began))
}

// serve finds the endpoint and runs it. A panic costs only this request.
func (s *Server) serve(r *request) (err error) {
	defer func() {
		switch p := recover(); p {
		case nil:
		case http.ErrAbortHandler:
			panic(p)
		default:
			contain.Report(s.log, contain.API, p)
			err = failure(http.StatusInternalServerError, api.CodeInternal, "internal error; the agent's log says more")
		}
	}()
	if e := s.rules.Load().origins.check(r.Request); e != nil {
		return e
	}
	if r.fromSocket() && !s.isFor(r.Host) {
		return failure(http.StatusMisdirectedRequest, api.CodeForeignHost, "this request was meant for another agent, at %s", r.Host)
	}
	if s.o.Page != nil && !isAPI(r.path) {
		s.o.Page.ServeHTTP(r.w, r.Request)
		return nil
	}
	allowed, err := s.paths.find(&r.parameters)
	if allowed != "" {
		r.w.Header().Set("Allow", allowed)
	}
	if err != nil {
		return err
	}
	needs := r.endpoint.needs
	if r.ofKey() {
		needs = max(needs, token.Operator) // a key may be guessed
	}
	if err := s.authorize(r, needs); err != nil {
		return err
	}
	if needs > token.Anyone {
		r.release = s.hold(r, needs)
		defer r.release()
	}
	if r.queryErr != nil {
		return badRequest("the query is malformed: %s", r.queryErr)
	}
	if err := r.checkQuery(); err != nil {
		return err
	}
	return r.endpoint.action.serve(s, r)
}

func isAPI(path string) bool {
	return path == "/v1" || len(path) > 3 && path[:4] == "/v1/"
}
