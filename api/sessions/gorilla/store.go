package gorilla

import (
	"net/http"
	"time"

	gorilla "github.com/gorilla/sessions"

	"github.com/rondel-project/rondel/api/sessions"
)

// Store implements the interface Store of gorilla/sessions. Use [sessions.Manager.Handler] as
// middleware.
//
// Of a session's options only MaxAge has an effect. If a session is saved with an empty ID, the id
// in the browser changes: do this when a user logs in.
type Store struct{}

// expiresSuffix follows a session's name in that of the attribute with the end of its MaxAge.
const expiresSuffix = ":expires"

// Get returns the request's session of that name.
func (s Store) Get(r *http.Request, name string) (*gorilla.Session, error) {
	return gorilla.GetRegistry(r).Get(s, name)
}

// New reads the session of that name. If that fails, the session is new, and must not be saved.
func (s Store) New(r *http.Request, name string) (*gorilla.Session, error) {
	out := gorilla.NewSession(s, name)
	out.IsNew = true
	session, err := sessions.Get(r.Context())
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
	out.ID, out.IsNew = session.ID(), len(values) == 0
	return out, nil
}

// Save saves the session. Call it before the response begins.
func (s Store) Save(r *http.Request, _ http.ResponseWriter, in *gorilla.Session) error {
	session, err := sessions.Get(r.Context())
	if err != nil {
		return err
	}
	values, err := pack(in.Values)
	if err != nil {
		return err
	}
	var age time.Duration
	if in.Options != nil {
		age = time.Duration(in.Options.MaxAge) * time.Second
	}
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
	in.ID = session.ID()
	return nil
}
