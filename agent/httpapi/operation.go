package httpapi

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/httpapi/dispatch"
	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/store/session"
)

// operation is an endpoint that does one thing to one session. It translates a request
// into one to the session engine, and does not block: mostly it runs in an event loop.
// response.go turns the response of the engine into one of HTTP.
type operation func(*parameters) (*session.Request, error)

// start starts all operations, whatever carries their requests.
func (s *Server) start(req *session.Request, w session.Waiter) {
	if s.o.IDUsed != nil && req.ID.IsOwn() {
		s.o.IDUsed([]byte(req.ID))
	}
	switch {
	case req.ID.IsKey() && req.Kind.Mutates() && req.Kind != session.Delete && req.Kind != session.Import:
		w.Answered(session.Fail(session.Conflict, "key", "this session belongs to a Redis client; only Redis clients can change it"))
	case req.ID.IsOwn() && req.Kind == session.Rotate:
		w.Answered(session.Fail(session.Conflict, "own_id", "the application has chosen this id, so it has to choose the new one: write the session under that, then delete this one"))
	case !req.ID.Issued() && !req.ID.IsKey() && !req.ID.IsOwn():
		w.Answered(session.Fail(session.NotFound, "", ""))
	case req.Kind == session.Create && req.ID.Issued() && req.Op != (session.OpID{}):
		s.creations.start(req, w, s.o.Sessions.Start)
	default:
		s.o.Sessions.Start(req, w)
	}
}

// useRequestKey lets Rondel-Request-Key replace the Idempotency-Key, if it begins with a key of the proxy. An application
// cannot tell that itself, and a visitor who could choose the key would make its writes count as repetitions.
func (s *Server) useRequestKey(p *parameters) {
	if key, _, _ := strings.Cut(p.requestKey, "-"); key != "" && s.o.Sessions.Keys().IsRequestKey(key) {
		p.keys = []string{p.requestKey}
	}
}

// exchange is an operation in an event loop, from its request to its response.
type exchange struct {
	parameters
	s     *Server
	conn  *dispatch.Conn
	req   *session.Request
	began time.Time

	response response

	host  []byte // the last one that was found to be the agent's
	rules *rules // by these
}

// Start implements dispatch.Operations.
func (s *Server) Start(c *dispatch.Conn, head *http1.Request, body []byte) (started bool) {
	x := s.exchanges.Get().(*exchange)
	if !x.read(s, head) {
		s.exchanges.Put(x)
		return false
	}
	x.conn, x.body = c, body
	if s.logsRequests() {
		x.began = time.Now()
	}
	var err error
	if x.req, err = x.endpoint.action.(operation)(&x.parameters); err != nil {
		x.reply(err)
	} else {
		s.start(x.req, x)
	}
	return true
}

// read reads the parameters. It reports false for a request that is not an operation or
// not allowed: ServeHTTP handles those.
func (x *exchange) read(s *Server, head *http1.Request) bool {
	x.s = s
	x.parameters = parameters{
		method: methodName(head.Method), path: string(head.Path),
		ifMatch: x.ifMatch[:0], ifNoneMatch: x.ifNoneMatch[:0], keys: x.keys[:0], contentType: x.contentType[:0],
	}
	if rules := s.rules.Load(); rules != x.rules || string(x.host) != string(head.Host) {
		if len(head.Host) == 0 || !rules.origins.isOwn(string(head.Host)) {
			return false
		}
		x.host, x.rules = append(x.host[:0], head.Host...), rules
	}
	if _, err := s.paths.find(&x.parameters); err != nil || !x.setFields(head.Fields.Fields) {
		return false
	}
	if _, ok := x.endpoint.action.(operation); !ok || x.ofKey() {
		return false
	}
	s.useRequestKey(&x.parameters)
	if len(head.Query) > 0 {
		var err error
		if x.query, err = url.ParseQuery(string(head.Query)); err != nil || x.checkQuery() != nil {
			return false
		}
	}
	return true
}

// methodName returns a method without an allocation for those that the API has.
func methodName(b []byte) string {
	for _, name := range [...]string{http.MethodGet, http.MethodPut, http.MethodPatch, http.MethodPost, http.MethodDelete, http.MethodHead} {
		if string(b) == name {
			return name
		}
	}
	return string(b)
}

// Answered implements session.Waiter.
func (x *exchange) Answered(resp *session.Response) {
	defer contain.Panic(contain.API, x.conn.Abort)
	x.reply(x.response.fill(&x.parameters, x.req, resp, x.s.o.Sessions.WallTime))
}

// reply sends the response, or an error instead.
func (x *exchange) reply(err error) {
	s := x.s
	if err != nil {
		x.response.refuse(&x.parameters, s.toAPI(x.endpoint, x.method, err))
	}
	if !x.began.IsZero() {
		s.logRequest(x.endpoint, x.method, x.response.status, x.began)
	}
	x.conn.Reply(x.response.status, x.response.fields, x.response.body)
	x.conn, x.req, x.body, x.began = nil, nil, nil, time.Time{}
	x.response.reset()
	s.exchanges.Put(x)
}

// Flush implements dispatch.Operations.
func (s *Server) Flush() { s.o.Sessions.Flush() }

// serve implements action: it runs the operation for a request that net/http carries.
func (o operation) serve(s *Server, r *request) error { return o.serveUpTo(s, r, s.MaxBody()) }

func (o operation) serveUpTo(s *Server, r *request, maxBody int) error {
	var err error
	if r.parameters.body, err = r.readBody(maxBody); errors.Is(err, errBodyTooLarge) {
		return s.bodyTooLarge(&r.parameters, maxBody)
	} else if err != nil {
		return err
	}
	s.useRequestKey(&r.parameters)
	req, err := o(&r.parameters)
	if err != nil {
		return err
	}
	answered := make(responses, 1)
	s.start(req, answered)
	s.Flush()
	var out response
	if err := out.fill(&r.parameters, req, <-answered, s.o.Sessions.WallTime); err != nil {
		return err
	}
	out.write(r.w, r.method)
	return nil
}

// responses is a session.Waiter for a goroutine that waits.
type responses chan *session.Response

// Answered implements session.Waiter.
func (c responses) Answered(resp *session.Response) { c <- resp }

// MaxBody implements dispatch.Operations: it leaves room for the escapes and the base64
// of a session of the greatest size. The engine counts exactly.
func (s *Server) MaxBody() int { return 2*s.rules.Load().maxSession + smallBody }
