package sessions

import (
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/rondel-project/rondel/api"
)

// visit is what one request knows of its sessions.
type visit struct {
	m      *Manager
	ctx    context.Context
	key    string       // its Rondel-Request-Key
	issued string       // its Rondel-Session: the id of the proxy's session
	sent   string       // the value of Config.Cookie
	writes atomic.Int64 // number of changes sent

	own    *Session // see Get
	opened sync.Map // sessions by name and token
}

type contextKey struct{}

var errNoVisit = errors.New("this request has no session: use Manager.Handler as middleware")

// Get returns the session of a request that has passed through [Manager.Handler]. The first call
// reads it from an agent. A session that does not exist yet is empty.
func Get(ctx context.Context) (*Session, error) {
	v, ok := ctx.Value(contextKey{}).(*visit)
	if !ok {
		return nil, errNoVisit
	}
	// An unbound session looks like one that another site has created through the HTTP API. So it counts only where this
	// package could have made it: without the proxy, and before the agents spoke protocol 7, which sets a bit in each id.
	return v.own.load(unbound{v.sent, func(old *api.Session) bool {
		head, err := base64.RawURLEncoding.DecodeString(v.sent[:4])
		return err == nil && head[2]&0x80 == 0 && v.issued == "" && old.Group == ""
	}})
}

// Open is Get for adapters to packages that have a cookie of their own, with a name and a value. The adapter
// calls [Session.Save], and puts [Session.Token] into the cookie.
func Open(ctx context.Context, name, token string) (*Session, error) {
	v, ok := ctx.Value(contextKey{}).(*visit)
	if !ok {
		return nil, errNoVisit
	}
	return v.open(name, &Session{visit: v, token: token}).load(unbound{})
}

// open returns the session that this request has opened with the same name and token, or else s.
func (v *visit) open(name string, s *Session) *Session {
	first, _ := v.opened.LoadOrStore([2]string{name, s.token}, s)
	return first.(*Session)
}

// Handler returns middleware that gives each request its session, for [Get]. It saves the changes
// before the response begins; if that fails, the client gets the response of Config.Error.
func (m *Manager) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := &visit{m: m, ctx: r.Context(), key: r.Header.Get("Rondel-Request-Key"), issued: r.Header.Get("Rondel-Session")}
		if cookie, err := r.Cookie(m.cfg.Cookie.Name); err == nil {
			v.sent = cookie.Value
		}
		s := &Session{visit: v, token: v.sent}
		v.own = s

		response := &writer{ResponseWriter: w, r: r, s: s}
		next.ServeHTTP(response, r.WithContext(context.WithValue(r.Context(), contextKey{}, v)))
		if !response.begun {
			response.begin()
		} else if err := s.finish(); err != nil {
			slog.ErrorContext(r.Context(), "the session was not saved", "error", err)
			panic(http.ErrAbortHandler) // the client must not take the response for complete
		}
	})
}

// finish saves what the application has not saved itself.
func (s *Session) finish() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded || s.failed {
		return nil
	}
	return s.save()
}

// writer saves the session before the response begins.
type writer struct {
	http.ResponseWriter
	r     *http.Request
	s     *Session
	begun bool
	err   error // of saving; the client has got an error response
}

func (w *writer) begin() {
	w.begun = true
	w.err = w.s.finish()
	w.s.announce(w.Header(), w.r.TLS != nil || w.r.Header.Get("X-Forwarded-Proto") == "https") // also after an error: the old id may have ended
	if w.err != nil {
		w.s.visit.m.cfg.Error(w.ResponseWriter, w.r, w.err)
	}
}

// announce adds the session's new id, or its end, to the headers of the response.
func (s *Session) announce(h http.Header, secure bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun = true
	if !s.loaded {
		return
	}
	h.Add("Vary", "Cookie")
	cookie := s.visit.m.cfg.Cookie
	cookie.Value, cookie.Secure = s.token, cookie.Secure || secure
	switch {
	case s.left && !s.exists:
		cookie.Value, cookie.MaxAge = "", -1
	case !s.exists, s.token == s.visit.sent && (s.life.least == 0 || s.failed):
		return // a parallel request may have set a new cookie
	case s.life.least > 0:
		cookie.MaxAge = max(cookie.MaxAge, int(s.life.ttl.Seconds()))
	}
	h.Add("Set-Cookie", cookie.String())
	h.Add("Cache-Control", "private") // a shared cache would give the cookie to other users
}

// WriteHeader begins the response.
func (w *writer) WriteHeader(code int) {
	if code < http.StatusOK && code != http.StatusSwitchingProtocols {
		w.ResponseWriter.WriteHeader(code) // the response is yet to come
		return
	}
	if !w.begun {
		w.begin()
	}
	if w.err == nil {
		w.ResponseWriter.WriteHeader(code)
	}
}

// Write writes a part of the body.
func (w *writer) Write(b []byte) (int, error) {
	if !w.begun {
		w.begin()
	}
	if w.err != nil {
		return 0, w.err
	}
	return w.ResponseWriter.Write(b)
}

// FlushError is for [http.ResponseController].
func (w *writer) FlushError() error {
	if !w.begun {
		w.begin()
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements [http.Flusher].
func (w *writer) Flush() { _ = w.FlushError() }

// Unwrap is for [http.ResponseController].
func (w *writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }
