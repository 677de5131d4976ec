package httpapi

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
	"github.com/rondel-project/rondel/api"
)

// view is a session as responses show it. Its JSON is written here, because the standard
// encoder would change the values.
type view struct {
	id                         session.ID
	version                    session.Version
	created, accessed, expires time.Time
	ttl, maxAge                time.Duration
	group, principal           string
	attrs                      []*session.Attr
	owner                      string
	replicas                   []string
	missing                    int
	stale                      bool
}

// viewOf returns the session in a response.
func viewOf(resp *session.Response, now time.Time) view {
	rec := resp.Record
	return view{
		id:        rec.ID,
		version:   rec.Version(),
		created:   time.UnixMilli(rec.Created),
		accessed:  now.Add(-resp.Idle),
		expires:   now.Add(resp.Left),
		ttl:       shownTTL(rec.StoredTTL()),
		maxAge:    rec.MaxAge,
		group:     rec.Label(),
		principal: rec.Labels().Principal,
		attrs:     slices.AppendSeq(make([]*session.Attr, 0, rec.Attrs.Len()), rec.Attrs.Listed),
		owner:     resp.OwnerName,
		replicas:  resp.ReplicaNames,
		missing:   resp.Missing,
		stale:     resp.Stale,
	}
}

// shownTTL keeps a key's TTL within the ten years that clients read. The part below a millisecond stays,
// since it marks a key that does not expire.
func shownTTL(ttl time.Duration) time.Duration {
	if ttl <= session.NamedMaxAge {
		return ttl
	}
	return session.Forever + ttl%time.Millisecond
}

// viewOfCreated returns the session that a request has created. The response may be to
// an earlier request with the same key: attributes and the like are the request's.
func viewOfCreated(req *session.Request, resp *session.Response, now time.Time) view {
	v := view{
		id:        resp.ID,
		version:   resp.Version,
		created:   now,
		ttl:       req.TTL,
		maxAge:    req.MaxAge,
		group:     req.Group,
		principal: req.Principal,
		owner:     resp.OwnerName,
		replicas:  resp.ReplicaNames,
		missing:   resp.Missing,
	}
	if r := resp.Record; r != nil { // nil: the session has ended since
		v.created, v.ttl, v.maxAge = time.UnixMilli(r.Created), r.TTL, r.MaxAge
	}
	v.accessed, v.expires = v.created, v.created.Add(v.ttl)
	if v.maxAge > 0 && v.maxAge < v.ttl {
		v.expires = v.created.Add(v.maxAge)
	}
	for i := range req.Attrs {
		v.attrs = append(v.attrs, &req.Attrs[i])
	}
	return v
}

// appendJSON appends the session as api.Session has it.
func (v *view) appendJSON(b []byte) []byte {
	size := 512
	for _, a := range v.attrs {
		size += len(a.Name) + len(a.Value)*4/3 + 64
	}
	b = slices.Grow(b, size)
	b = jsontext.AppendString(append(b, `{"ID":`...), v.id.Text())
	b = strconv.AppendUint(append(b, `,"Version":`...), v.version.Ver, 10)
	b = appendTime(append(b, `,"Created":`...), v.created)
	b = appendTime(append(b, `,"Accessed":`...), v.accessed)
	b = appendTime(append(b, `,"Expires":`...), v.expires)
	b = jsontext.AppendString(append(b, `,"TTL":`...), api.Duration(v.ttl).String())
	b = jsontext.AppendString(append(b, `,"MaxAge":`...), api.Duration(v.maxAge).String())
	b = jsontext.AppendString(append(b, `,"Group":`...), v.group)
	b = jsontext.AppendString(append(b, `,"Principal":`...), v.principal)
	b = append(b, `,"Attributes":{`...)
	first := true
	var encoded []*session.Attr
	for _, a := range v.attrs {
		if a.Dead {
			continue
		}
		if v.id.IsKey() && !session.IsText(a.Name) {
			encoded = append(encoded, a)
			continue
		}
		if len(encoded) > 0 && v.hasOrder() { // an import adds the encoded fields last
			encoded = append(encoded, a)
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(jsontext.AppendString(b, a.Name), ':')
		if v.id.IsKey() {
			b = appendKeyValue(b, a.Value)
		} else {
			b = appendValue(b, a)
			if looksBinary(a) {
				encoded = append(encoded, a)
			}
		}
	}
	b = appendEncoded(append(b, '}'), encoded)
	b = jsontext.AppendString(append(b, `,"Owner":`...), v.owner)
	b = appendNames(append(b, `,"Replicas":`...), v.replicas)
	b = appendMissing(b, v.missing)
	if v.stale {
		b = append(b, `,"Stale":true`...)
	}
	return append(b, '}')
}

// hasOrder reports whether the session is a key that lists its fields in the order in which they were added.
func (v *view) hasOrder() bool {
	return v.id.IsKey() && len(v.attrs) <= keyvalue.MaxSmall && (v.group == string(keyvalue.Hash) || v.group == string(keyvalue.Set))
}

// looksBinary reports whether a JSON attribute has the form in which binary ones are shown.
func looksBinary(a *session.Attr) bool {
	if a.Type != "" || len(a.Value) == 0 || a.Value[0] != '{' {
		return false
	}
	// The first letter of the first key spares most objects the search.
	if _, key, _ := bytes.Cut(a.Value, []byte(`"`)); len(key) == 0 || key[0] != 'B' && key[0] != 'C' && key[0] != '\\' {
		return false
	}
	_, _, ok := readBinary(a.Value)
	return ok
}

// appendEncoded appends the field Encoded of api.Session, if there are such attributes.
func appendEncoded(b []byte, attrs []*session.Attr) []byte {
	if len(attrs) == 0 {
		return b
	}
	b = append(b, `,"Encoded":[`...)
	for _, a := range attrs {
		b = base64.StdEncoding.AppendEncode(append(b, `{"Name":"`...), []byte(a.Name))
		b = base64.StdEncoding.AppendEncode(append(b, `","Value":"`...), a.Value)
		b = append(b, `"},`...)
	}
	return append(b[:len(b)-1], ']')
}

func appendValue(b []byte, a *session.Attr) []byte {
	if a.Type == "" {
		return append(b, a.Value...)
	}
	b = append(b, `{"Base64":"`...)
	b = base64.StdEncoding.AppendEncode(b, a.Value)
	b = jsontext.AppendString(append(b, `","ContentType":`...), a.Type)
	return append(b, '}')
}

// appendKeyValue appends what a Redis client has stored, which may be any bytes.
func appendKeyValue(b, value []byte) []byte {
	if utf8.Valid(value) {
		return jsontext.AppendString(b, string(value))
	}
	return appendValue(b, &session.Attr{Value: value, Type: binaryType})
}

// binaryType is the content type of values of which nothing is known.
const binaryType = "application/octet-stream"

func appendTime(b []byte, t time.Time) []byte {
	t = t.UTC()
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	if year < 0 || year > 9999 {
		b = t.AppendFormat(append(b, '"'), "2006-01-02T15:04:05.000Z07:00")
		return append(b, '"')
	}
	// This costs a third of what formatting with a layout does.
	b = append(appendDigits(append(b, '"'), year, 1000), '-')
	b = append(appendDigits(b, int(month), 10), '-')
	b = append(appendDigits(b, day, 10), 'T')
	b = append(appendDigits(b, hour, 10), ':')
	b = append(appendDigits(b, minute, 10), ':')
	b = append(appendDigits(b, second, 10), '.')
	b = appendDigits(b, t.Nanosecond()/1_000_000, 100)
	return append(b, 'Z', '"')
}

// appendDigits appends n with the digits from a power of ten down.
func appendDigits(b []byte, n, power int) []byte {
	for ; power > 0; power /= 10 {
		b = append(b, '0'+byte(n/power%10))
	}
	return b
}

func appendNames(b []byte, names []string) []byte {
	b = append(b, '[')
	for i, n := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = jsontext.AppendString(b, n)
	}
	return append(b, ']')
}

// appendMissing appends how many replicas are missing, if any are.
func appendMissing(b []byte, n int) []byte {
	if n == 0 {
		return b
	}
	return strconv.AppendInt(append(b, `,"Missing":`...), int64(n), 10)
}

// appendMutation appends the response to a change, as api.Mutation has it.
func appendMutation(b []byte, kind session.Kind, resp *session.Response) []byte {
	id := resp.ID
	if kind == session.Rotate {
		id = resp.NewID
	}
	b = jsontext.AppendString(append(b, `{"ID":`...), id.Text())
	b = strconv.AppendUint(append(b, `,"Version":`...), resp.Version.Ver, 10)
	b = jsontext.AppendString(append(b, `,"Owner":`...), resp.OwnerName)
	b = appendNames(append(b, `,"Replicas":`...), resp.ReplicaNames)
	b = appendMissing(b, resp.Missing)
	switch kind {
	case session.Incr:
		b = append(append(b, `,"Value":`...), resp.Value...)
	case session.Append:
		b = strconv.AppendInt(append(b, `,"Length":`...), int64(resp.Length), 10)
	}
	return append(b, '}')
}
