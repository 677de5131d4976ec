package sessions

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
)

// Headers between Rondel's proxy and applications.
const (
	headerSession = "Rondel-Session"
	headerRequest = "Rondel-Request-Id"
)

// Handler returns middleware that gives each request its session, for [Get]. It saves the changes
// before the response begins; if that fails, the client gets the response of Config.Error.
func (m *Manager) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s := &Session{m: m, ctx: r.Context(), sent: r.Header.Get(headerSession)}
		if s.sent != "" {
			s.proxied, s.request = true, r.Header.Get(headerRequest)
		} else if cookie, err := r.Cookie(m.cfg.Cookie.Name); err == nil {
			s.sent = cookie.Value
		}
		s.id = s.sent

		response := &writer{ResponseWriter: w, r: r, s: s}
		next.ServeHTTP(response, r.WithContext(context.WithValue(r.Context(), contextKey{}, s)))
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
	w.s.announce(w.Header(), w.r.TLS != nil) // also after an error: the old id may have ended
	if w.err != nil {
		w.s.m.cfg.Error(w.ResponseWriter, w.r, w.err)
	}
}

// announce adds the session's new id, or its end, to the headers of the response.
func (s *Session) announce(h http.Header, secure bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun = true
	if s.loaded {
		h.Add("Vary", "Cookie")
	}
	switch {
	case s.id == s.sent && (s.proxied || s.id == "" || s.life.least == 0):
	case s.proxied:
		h.Set(headerSession, cmp.Or(s.id, "drop"))
	default:
		cookie := s.m.cfg.Cookie
		cookie.Value, cookie.Secure = s.id, cookie.Secure || secure
		if s.id == "" {
			cookie.MaxAge = -1
		} else if s.life.least > 0 {
			cookie.MaxAge = max(cookie.MaxAge, int(s.life.ttl.Seconds()))
		}
		h.Add("Set-Cookie", cookie.String())
		h.Add("Cache-Control", "private") // a shared cache would give the cookie to other users
	}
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
