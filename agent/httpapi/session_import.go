package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// maxImport is the size of the largest exported session. The JSON of many tiny binary fields has up to
// 32 times their size, and clients read no response beyond 64 MiB.
func (s *Server) maxImport() int {
	if s.o.Ring.Table().CommitsTogether() {
		return 4 * session.MaxCollection
	}
	return min(32*s.rules.Load().maxSession+smallBody, 64<<20)
}

// serveImport is a handler, so net/http always carries it: event loops check no tokens.
func (s *Server) serveImport(r *request) (any, error) {
	return nil, operation(s.sessionImport).serveUpTo(s, r, s.maxImport())
}

// maxVersion is the highest version of an imported session: JSON numbers are exact up to there.
const maxVersion uint64 = 1 << 53

// sessionImport reads a session as GET has returned it.
func (s *Server) sessionImport(p *parameters) (*session.Request, error) {
	text, err := p.json()
	if err != nil {
		return nil, err
	}
	if text == nil {
		return nil, badRequest("the body is empty; want a session as GET /v1/sessions/:id returns it")
	}
	req, err := p.request(session.Import, text)
	if err != nil {
		return nil, err
	}
	var id string
	var created, expires time.Time
	var encoded []api.EncodedAttribute
	attributes := []byte("{}")
	req.Saved = &session.Saved{}
	ignore := func([]byte) error { return nil }
	fields := slices.DeleteFunc(propertyFields(req), func(f jsontext.Field) bool { return f.Name == "TTL" })
	err = jsontext.ReadObject(text, "session", append(fields,
		jsontext.Field{Name: "TTL", Into: exportedTTL(&req.TTL)},
		jsontext.Field{Name: "Attributes", Into: func(b []byte) error { attributes = b; return nil }},
		jsontext.Field{Name: "Encoded", Into: &encoded},
		jsontext.Field{Name: "ID", Into: &id},
		jsontext.Field{Name: "Version", Into: &req.Saved.Version},
		jsontext.Field{Name: "Created", Into: &created},
		jsontext.Field{Name: "Expires", Into: &expires},
		jsontext.Field{Name: "Accessed", Into: ignore},
		jsontext.Field{Name: "Owner", Into: ignore},
		jsontext.Field{Name: "Replicas", Into: ignore},
		jsontext.Field{Name: "Missing", Into: ignore},
		jsontext.Field{Name: "Stale", Into: ignore},
	)...)
	switch {
	case err != nil:
		return nil, err
	case id == "" || created.IsZero() || expires.IsZero() || req.TTL == 0 || req.MaxAge == 0:
		return nil, badRequest("session: one of ID, Created, Expires, TTL and MaxAge is missing; want a session as GET /v1/sessions/:id returns it")
	case req.Saved.Version < 1 || req.Saved.Version > maxVersion:
		return nil, badRequest("session: Version: want a number from 1 to %d", maxVersion)
	}
	req.ID = session.IDFromText(id)
	read := readExported
	if req.ID.IsKey() {
		read = readKeyFields
	}
	if req.Attrs, err = read(attributes, encoded); err != nil {
		return nil, jsontext.FieldError("session", "Attributes", err)
	}
	switch {
	case req.ID.IsKey():
		if err := checkImportedKey(req); err != nil {
			return nil, err
		}
	case !req.ID.IsOwn():
		if _, err = s.o.Sessions.MintBeside(req.ID); errors.Is(err, session.ErrForeignID) || errors.Is(err, session.ErrUnknownKey) {
			return nil, failure(http.StatusConflict, api.CodeForeignID, "another cluster has issued the session's id: `rondel snapshot save` there and `rondel snapshot restore -force` here make its ids valid")
		} else if err != nil {
			return nil, err
		}
	}
	now := s.o.Sessions.WallTime()
	req.Saved.Created, req.Saved.Age = created.UnixMilli(), max(0, now.Sub(created))
	req.Saved.Left = min(expires.Sub(now), req.MaxAge-req.Saved.Age)
	if session.MarksNoExpiry(req.ID, req.TTL) {
		req.Saved.Left = session.Forever
	}
	if req.Saved.Left <= 0 {
		return nil, failure(http.StatusConflict, api.CodeSessionEnded, "the session's time was over at %s", expires.Format(time.RFC3339))
	}
	return req, nil
}

// exportedTTL is lifetime without its upper limit, which keys in files of version 1 may exceed.
func exportedTTL(into *time.Duration) func([]byte) error {
	return func(b []byte) error {
		if ttl, err := time.ParseDuration(strings.Trim(string(b), `"`)); err == nil && ttl > session.NamedMaxAge {
			*into = shownTTL(ttl)
			return nil
		}
		return lifetime(into)(b)
	}
}

// checkImportedKey rejects a key that no Redis client of this cluster could have written.
func checkImportedKey(req *session.Request) error {
	if _, _, ok := req.ID.Key(); !ok {
		return badRequest("session: ID: want key:DATABASE:NAME with a name of at most %d bytes", session.MaxKeyLen)
	}
	for _, a := range req.Attrs {
		if len(a.Name) > session.MaxFieldLen {
			return badRequest("session: the name of a field has %d bytes, at most %d are allowed", len(a.Name), session.MaxFieldLen)
		}
	}
	switch req.Group {
	case "string", "hash", "set", "zset", "list":
	default:
		return badRequest("session: Group: %q is not the type of a key", req.Group)
	}
	return nil
}

// readKeyFields reads the fields of a key as appendKeyValue has shown them. They may have any names.
func readKeyFields(attributes []byte, encoded []api.EncodedAttribute) ([]session.Attr, error) {
	members, err := jsontext.Members(attributes, "the value")
	if err != nil {
		return nil, err
	}
	attrs := make([]session.Attr, 0, len(members)+len(encoded))
	isEncoded := map[string]bool{}
	for _, a := range encoded {
		isEncoded[string(a.Name)] = true
	}
	for _, m := range members {
		if isEncoded[m.Name] {
			continue
		}
		value, _, isBinary := readBinary(m.Value)
		if !isBinary {
			var text string
			if jsontext.ReadString(m.Value, &text) != nil {
				text = string(m.Value)
			}
			value = []byte(text)
		}
		attrs = append(attrs, session.Attr{Name: m.Name, Value: value})
	}
	for _, a := range encoded {
		attrs = append(attrs, session.Attr{Name: string(a.Name), Value: a.Value})
	}
	return attrs, nil
}

// readExported reads the attributes of a session that is no key. An encoded one replaces that of its name.
func readExported(attributes []byte, encoded []api.EncodedAttribute) ([]session.Attr, error) {
	attrs := make([]session.Attr, len(encoded))
	isEncoded := map[string]bool{}
	for i, a := range encoded {
		if err := checkName("attribute name", string(a.Name)); err != nil {
			return nil, err
		}
		value, err := jsontext.Check(a.Value)
		if err != nil {
			return nil, err
		}
		attrs[i], isEncoded[string(a.Name)] = session.Attr{Name: string(a.Name), Value: value}, true
	}
	members, err := jsontext.Members(attributes, "the value")
	if err != nil {
		return nil, err
	}
	others, err := attributesOf(slices.DeleteFunc(members, func(m jsontext.Member) bool { return isEncoded[m.Name] }), false)
	return append(attrs, others...), err
}
