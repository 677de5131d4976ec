package gorilla

import (
	"cmp"
	"net/http"
	"time"

	gorilla "github.com/gorilla/sessions"

	"github.com/rondel-project/rondel/api/sessions"
)

// Store implements the interface Store of gorilla/sessions. Use [sessions.Manager.Handler] as
// middleware.
//
// If a session is saved with an empty ID, it gets a new one: do this when a user logs in.
type Store struct {
	// Options are those of each session's cookie. By default it is for all paths, HttpOnly, SameSite=Lax, secure
	// if the request is, and lasts until the browser closes.
	Options *gorilla.Options
}

// expiresSuffix follows a session's name in that of the attribute with the end of its MaxAge.
const expiresSuffix = ":expires"

// open returns the session that the request's cookie names.
func open(r *http.Request, name string) (*sessions.Session, error) {
	var token string
	if cookie, err := r.Cookie(name); err == nil {
		token = cookie.Value
	}
	return sessions.Open(r.Context(), name, token)
}

// Get returns the request's session of that name.
func (s Store) Get(r *http.Request, name string) (*gorilla.Session, error) {
	return gorilla.GetRegistry(r).Get(s, name)
}

// New reads the session of that name. If that fails, the session is new, and must not be saved.
func (s Store) New(r *http.Request, name string) (*gorilla.Session, error) {
	out := gorilla.NewSession(s, name)
	out.IsNew = true
	out.Options = &gorilla.Options{
		Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https",
	}
	if s.Options != nil {
		*out.Options = *s.Options
	}
	session, err := open(r, name)
	if err != nil {
		return out, err
	}
	var expires time.Time
	if err := session.Get(name+expiresSuffix, &expires); err != nil || !expires.IsZero() && time.Now().After(expires) {
		return out, err
	}
	values, err := session.Values(name)
	if err != nil {
		return out, err
	}
	if err := unpack(values, out.Values); err != nil {
		return out, err
	}
	out.ID, out.IsNew = session.Token(), len(values) == 0
	return out, nil
}

// Save saves the session. Call it before the response begins.
func (s Store) Save(r *http.Request, w http.ResponseWriter, in *gorilla.Session) error {
	session, err := open(r, in.Name())
	if err != nil {
		return err
	}
	values, err := pack(in.Values)
	if err != nil {
		return err
	}
	options := *cmp.Or(in.Options, &gorilla.Options{})
	age := time.Duration(options.MaxAge) * time.Second
	if age < 0 {
		values = nil
	} else if in.ID == "" {
		session.Rotate()
	}
	var expires any
	if age > 0 && len(values) > 0 {
		expires = time.Now().Add(age)
	}
	if err := session.Set(in.Name()+expiresSuffix, expires); err != nil {
		return err
	}
	session.Keep(age)
	if err := session.SetValues(in.Name(), values); err != nil {
		return err
	}
	if err := session.Save(); err != nil {
		return err
	}
	if in.ID = session.Token(); in.ID == "" {
		options.MaxAge = -1
	}
	http.SetCookie(w, gorilla.NewCookie(in.Name(), in.ID, &options))
	return nil
}
