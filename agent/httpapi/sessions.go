package httpapi

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// Sizes of a page of the list of sessions.
const (
	defaultPage = 1000
	maxPage     = 10_000
)

// sessionCreate creates a session with a new id.
func (s *Server) sessionCreate(p *parameters) (*session.Request, error) {
	req, err := p.creation()
	if err == nil {
		req.ID, err = s.o.Sessions.Mint()
	}
	return req, err
}

// sessionCreateAs creates a session with an id of the application, also if one with that id has ended.
func sessionCreateAs(p *parameters) (*session.Request, error) {
	if !session.ID(p.names[0]).IsOwn() {
		return nil, badRequest(`the id must be "app:" and 16 to 128 letters, digits, "-" or "_"; POST /v1/sessions issues other ids`)
	}
	return p.creation()
}

// creation reads what a new session contains.
func (p *parameters) creation() (*session.Request, error) {
	text, err := p.json()
	if err != nil {
		return nil, err
	}
	req, err := p.request(session.Create, text)
	if err != nil {
		return nil, err
	}
	if len(p.ifMatch) > 0 {
		return nil, badRequest("If-Match: a session that does not exist yet has no version")
	}
	if text != nil {
		if err := readCreate(text, req); err != nil {
			return nil, err
		}
	}
	return req, nil
}

func readCreate(text []byte, req *session.Request) error {
	return jsontext.ReadObject(text, "session", append(propertyFields(req), jsontext.Field{Name: "Attributes", Into: func(b []byte) (err error) {
		req.Attrs, err = readAttributes(b, false)
		return err
	}})...)
}

// propertyFields returns the fields beside the attributes. MaxAge and Group count only when the session is created.
func propertyFields(req *session.Request) []jsontext.Field {
	fields := []jsontext.Field{
		{Name: "TTL", Into: lifetime(&req.TTL)},
		{Name: "Group", Into: label(&req.Group)},
		{Name: "Principal", Into: func(b []byte) error {
			req.Name = session.SetsPrincipal
			return label(&req.Principal)(b)
		}},
	}
	if isChange := req.Kind == session.Patch || req.Kind == session.Put; !isChange || req.ID.IsOwn() { // the session of a proxy's id always has session.max_age
		fields = append(fields, jsontext.Field{Name: "MaxAge", Into: lifetime(&req.MaxAge)})
	}
	return fields
}

// label returns a function that reads a name, which may be empty.
func label(into *string) func([]byte) error {
	return func(b []byte) error {
		if err := jsontext.ReadString(b, into); err != nil || *into == "" {
			return err
		}
		return checkName("name", *into)
	}
}

// lifetime returns a function that reads a duration above zero.
func lifetime(into *time.Duration) func([]byte) error {
	return func(b []byte) error {
		var d api.Duration
		if err := d.UnmarshalJSON(b); err != nil {
			return err
		}
		if d == 0 {
			return failure(http.StatusBadRequest, api.CodeBadDuration, "want more than 0s; leave it out for the default")
		}
		*into = d.Std()
		return nil
	}
}

func sessionGet(p *parameters) (*session.Request, error) { return p.request(session.Get) }

func sessionDelete(p *parameters) (*session.Request, error) { return p.request(session.Delete) }

func sessionPatch(p *parameters) (*session.Request, error) { return p.write(session.Patch) }

func sessionPut(p *parameters) (*session.Request, error) { return p.write(session.Put) }

// write returns a request that changes several attributes.
func (p *parameters) write(kind session.Kind) (*session.Request, error) {
	text, err := p.json()
	if err != nil {
		return nil, err
	}
	req, err := p.request(kind, text)
	if err != nil {
		return nil, err
	}
	var attributes []byte
	if text != nil {
		err = jsontext.ReadObject(text, "session", append(propertyFields(req), jsontext.Field{Name: "Attributes", Into: func(b []byte) error {
			attributes = b
			req.Attrs, err = readAttributes(b, kind == session.Patch)
			return err
		}})...)
	}
	if err == nil && attributes == nil && (kind == session.Put || req.TTL == 0 && req.Name != session.SetsPrincipal) {
		err = badRequest(`want {"Attributes": {"NAME": VALUE, …}}`)
	}
	return req, err
}

func sessionTouch(p *parameters) (*session.Request, error) {
	if err := p.checkEmpty(); err != nil {
		return nil, err
	}
	return p.request(session.Touch)
}

func (s *Server) sessionRotate(p *parameters) (*session.Request, error) {
	if err := p.checkEmpty(); err != nil {
		return nil, err
	}
	req, err := p.request(session.Rotate)
	if err == nil && req.ID.Issued() {
		req.NewID, err = s.o.Sessions.MintBeside(req.ID)
	}
	return req, err
}

// checkEmpty refuses a body that says anything.
func (p *parameters) checkEmpty() error {
	text, err := p.json()
	if err == nil && text != nil {
		err = jsontext.ReadObject(text, "body")
	}
	return err
}

// readAttributes reads {"name": value, …}. In a patch, null removes an attribute.
func readAttributes(text []byte, patch bool) ([]session.Attr, error) {
	members, err := jsontext.Members(text, "the value")
	if err != nil {
		return nil, err
	}
	return attributesOf(members, patch)
}

func attributesOf(members []jsontext.Member, patch bool) ([]session.Attr, error) {
	out := make([]session.Attr, 0, len(members))
	for _, m := range members {
		if err := checkName("attribute name", m.Name); err != nil {
			return nil, err
		}
		if patch && string(m.Value) == "null" {
			out = append(out, session.Attr{Name: m.Name, Dead: true})
			continue
		}
		a := session.Attr{Name: m.Name}
		var isBinary bool
		if a.Value, a.Type, isBinary = readBinary(m.Value); !isBinary {
			a.Value = bytes.Clone(m.Value) // the body's buffer is used again
		} else if err := checkContentType(a.Type); err != nil {
			return nil, err
		}
		out = append(out, a)
	}
	return out, nil
}

// readBinary recognizes {"Base64": "…", "ContentType": "…"}. Responses show binary
// attributes like this, so what was read can be written back.
func readBinary(text []byte) (value []byte, contentType string, ok bool) {
	if text[0] != '{' || !bytes.Contains(text, []byte(`"Base64"`)) {
		return nil, "", false
	}
	members, err := jsontext.Members(text, "value")
	if err != nil || len(members) != 2 {
		return nil, "", false
	}
	if members[0].Name == "ContentType" {
		members[0], members[1] = members[1], members[0]
	}
	var encoded string
	if members[0].Name != "Base64" || members[1].Name != "ContentType" ||
		jsontext.ReadString(members[0].Value, &encoded) != nil || jsontext.ReadString(members[1].Value, &contentType) != nil {
		return nil, "", false
	}
	if value, err = base64.StdEncoding.Strict().DecodeString(encoded); err != nil || contentType == "" {
		return nil, "", false
	}
	return value, contentType, true
}

// sessionList is not an operation: all owners take part.
func (s *Server) sessionList(r *request) (any, error) {
	o := session.Filter{
		Prefix:    string(session.IDFromText(r.query.Get("prefix"))),
		Group:     r.query.Get("group"),
		Principal: r.query.Get("principal"),
		After:     string(session.IDFromText(r.query.Get("after"))),
		Limit:     defaultPage,
	}
	if text := r.query.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, badRequest("?limit=%q: want a number from 1 on", text)
		}
		o.Limit = min(n, maxPage)
	}
	found, err := s.o.Sessions.List(r.Context(), o)
	entries := make([]api.SessionListEntry, len(found))
	for i, x := range found {
		entries[i] = api.SessionListEntry{ID: x.ID.Text(), Size: x.Size, Version: x.Version, Group: x.Group, Principal: x.Principal}
	}
	return entries, err
}
