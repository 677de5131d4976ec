package httpapi

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api/unit"
)

// maxKeyLen limits an Idempotency-Key.
const maxKeyLen = 256

// parameters are what a request says, without the connection that it came over.
type parameters struct {
	endpoint *endpoint
	method   string
	path     string // escaped
	names    [maxNames]string
	query    url.Values

	ifMatch, ifNoneMatch, keys, contentType []string // lines of these headers; keys: Idempotency-Key
	requestKey                              string   // Rondel-Request-Key

	body []byte     // of an operation; valid until it has started
	have entityTags // If-None-Match of a read: the versions that the client has
}

// setHeader reads the fields that operations need.
func (p *parameters) setHeader(h http.Header) {
	p.ifMatch, p.ifNoneMatch, p.keys, p.contentType = h["If-Match"], h["If-None-Match"], h["Idempotency-Key"], h["Content-Type"]
	p.requestKey = h.Get("Rondel-Request-Key")
}

// setFields is setHeader for a request in an event loop. It reports false for fields
// that browsers send: origins.check looks at those.
func (p *parameters) setFields(fields []http1.Field) bool {
	for i := range fields {
		f := &fields[i]
		if f.Known != http1.Other {
			continue
		}
		switch {
		case http1.EqualFold(f.Name, "origin"), http1.EqualFold(f.Name, "sec-fetch-site"):
			return false
		case http1.EqualFold(f.Name, "if-match"):
			p.ifMatch = append(p.ifMatch, string(f.Value))
		case http1.EqualFold(f.Name, "if-none-match"):
			p.ifNoneMatch = append(p.ifNoneMatch, string(f.Value))
		case http1.EqualFold(f.Name, "idempotency-key"):
			p.keys = append(p.keys, string(f.Value))
		case http1.EqualFold(f.Name, "rondel-request-key"):
			p.requestKey = string(f.Value)
		case http1.EqualFold(f.Name, "content-type"):
			p.contentType = append(p.contentType, string(f.Value))
		}
	}
	return true
}

// ofKey reports whether the request is about the session of a Redis client.
func (p *parameters) ofKey() bool { return session.ID(p.names[0]).IsKey() }

// checkQuery refuses a parameter that the endpoint does not have: it is probably
// misspelled, and would be ignored.
func (p *parameters) checkQuery() error {
	if len(p.query) == 0 {
		return nil
	}
	known := append(strings.Fields(p.endpoint.query), "pretty")
	for _, name := range slices.Sorted(maps.Keys(p.query)) {
		if !slices.Contains(known, name) {
			return badRequest("?%s: this endpoint has no such parameter; it has %s", url.QueryEscape(name), strings.Join(known, ", "))
		}
	}
	return nil
}

// flag reports whether a query parameter is given and not false.
func (p *parameters) flag(name string) (bool, error) {
	values, ok := p.query[name]
	if !ok {
		return false, nil
	}
	if values[0] == "" {
		return true, nil
	}
	b, err := unit.ParseBool(values[0])
	if err != nil {
		return false, badRequest("?%s=%q: want true or false", name, values[0])
	}
	return b, nil
}

// json returns the body as a checked JSON value, nil if it is empty.
func (p *parameters) json() ([]byte, error) {
	if jsontext.IsEmpty(p.body) {
		return nil, nil
	}
	return jsontext.CheckBody(p.body)
}

// request returns a request to the session engine with all that header and query say.
// An Idempotency-Key is bound to body.
func (p *parameters) request(kind session.Kind, body ...[]byte) (*session.Request, error) {
	req := &session.Request{Kind: kind, ID: session.IDFromText(p.names[0])}
	if err := p.readQuery(req); err != nil {
		return nil, err
	}
	if kind == session.Get || kind == session.GetAttr {
		req.Timed = kind == session.Get && req.ID.IsKey() // an export keeps the deadline
		return req, p.readIfNoneMatch()
	}
	if len(p.ifMatch) > 0 {
		tags, ok := parseEntityTags(p.ifMatch)
		if !ok {
			return nil, badRequest(`If-Match: want *, or the ETag of an earlier response with its quotes, or a list of them`)
		}
		req.IfMatch, req.IfMatchAny = tags.versions(), tags.any
	}
	if len(p.ifNoneMatch) > 0 {
		return nil, badRequest("If-None-Match is for reads; a change takes If-Match")
	}
	if len(p.keys) > 0 {
		if err := checkKey(p.keys); err != nil {
			return nil, err
		}
		req.Op = opID(p.keys[0], p.method, p.path)
		req.Body = bodyHash(body)
	}
	return req, nil
}

func (p *parameters) readQuery(req *session.Request) error {
	if len(p.query) == 0 {
		return nil
	}
	if acks := p.query["acks"]; len(acks) > 0 {
		switch acks[0] {
		case "0":
			req.Acks = session.AcksNone
		case "1", "2":
			req.Acks = int8(acks[0][0] - '0')
		default:
			return badRequest("?acks=%q: want 0, 1 or 2, or leave it out to wait for all copies in sync", acks[0])
		}
	}
	switch c, _ := unit.Choose(p.query.Get("consistency"), "", "default", "stale"); c {
	case "", "default":
	case "stale":
		req.Stale = true
	default:
		return badRequest("?consistency=%q: want default or stale", c)
	}
	touch, err := p.flag("touch")
	req.Touch = touch
	return err
}

func (p *parameters) readIfNoneMatch() error {
	if len(p.ifNoneMatch) == 0 {
		return nil
	}
	var ok bool
	if p.have, ok = parseEntityTags(p.ifNoneMatch); !ok {
		return badRequest(`If-None-Match: want *, or the ETag of an earlier response with its quotes, or a list of them`)
	}
	return nil
}

func checkKey(keys []string) error {
	key := keys[0]
	if len(keys) > 1 || key == "" || len(key) > maxKeyLen {
		return badRequest("Idempotency-Key: want one, of 1 to %d characters", maxKeyLen)
	}
	for i := range len(key) {
		if key[i] < 0x20 || key[i] > 0x7e {
			return badRequest("Idempotency-Key: want printable ASCII only")
		}
	}
	return nil
}

// opID identifies one change. The same key with another method or path is another
// change.
func opID(key, method, path string) session.OpID {
	h := sha256.New()
	for _, s := range [...]string{key, method, path} {
		var n [4]byte
		binary.BigEndian.PutUint32(n[:], uint32(len(s)))
		h.Write(n[:])
		h.Write([]byte(s))
	}
	return session.OpID(h.Sum(nil)[:16])
}

// bodyHash covers the body and whatever else determines its meaning.
func bodyHash(parts [][]byte) uint64 {
	h := sha256.New()
	for _, p := range parts {
		var n [8]byte
		binary.BigEndian.PutUint64(n[:], uint64(len(p)))
		h.Write(n[:])
		h.Write(p)
	}
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// entityTags reads If-Match and If-None-Match (RFC 9110, 13.1): `*`, or a list
// of tags.
type entityTags struct {
	any  bool
	tags []entityTag
}

type entityTag struct {
	weak   bool
	opaque string // without quotes
}

// parseEntityTags reads all lines of one header. ok is false if they are not a list of
// tags.
func parseEntityTags(lines []string) (t entityTags, ok bool) {
	s := strings.Join(lines, ",")
	if strings.Trim(s, " \t") == "*" {
		return entityTags{any: true}, true
	}
	for {
		s = strings.TrimLeft(s, " \t,")
		if s == "" {
			return t, len(t.tags) > 0
		}
		var tag entityTag
		if s, tag.weak = strings.CutPrefix(s, "W/"); s == "" || s[0] != '"' {
			return t, false
		}
		end := strings.IndexByte(s[1:], '"')
		if end < 0 {
			return t, false
		}
		tag.opaque, s = s[1:1+end], strings.TrimLeft(s[end+2:], " \t")
		for i := range len(tag.opaque) {
			if c := tag.opaque[i]; c <= 0x20 || c == 0x7f {
				return t, false
			}
		}
		if s != "" && s[0] != ',' {
			return t, false
		}
		t.tags = append(t.tags, tag)
	}
}

// versions returns the versions for If-Match, which compares strongly. A tag that is not a
// version becomes one that no session has.
func (t entityTags) versions() []session.Version {
	if t.any {
		return nil
	}
	out := make([]session.Version, 0, len(t.tags))
	for _, tag := range t.tags {
		v, err := session.ParseVersion(tag.opaque)
		if err != nil || tag.weak || v.String() != tag.opaque {
			v = session.Version{} // versions begin at 1
		}
		out = append(out, v)
	}
	return out
}

// has reports whether the tags contain a version, for If-None-Match, which compares weakly.
func (t entityTags) has(v session.Version) bool {
	for _, tag := range t.tags {
		if tag.opaque == v.String() {
			return true
		}
	}
	return t.any
}
