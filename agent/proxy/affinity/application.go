package affinity

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// requestID returns the application's own session id in a request, or nil: of
// cookie, header, path and query the first that has one. The id is not decoded, and
// the request does not change.
func requestID(q *http1.Request, s *route.Sticky) []byte {
	if s.Learn != "" {
		if v := CookieValue(q, s.Learn); len(v) > 0 {
			return v
		}
	}
	if s.LearnHeader != "" {
		if v := q.Value(s.LearnHeader); len(v) > 0 {
			return v
		}
	}
	return targetID(q.Path, q.Query, s)
}

// hasID reports whether a request has the id in any of the places where the route
// looks for the application's ids.
func hasID(q *http1.Request, s *route.Sticky, id []byte) bool {
	return s.Learn != "" && bytes.Equal(CookieValue(q, s.Learn), id) ||
		s.LearnHeader != "" && bytes.Equal(q.Value(s.LearnHeader), id) ||
		s.LearnPath != "" && bytes.Equal(pathParameter(q.Path, s.LearnPath), id) ||
		s.LearnQuery != "" && bytes.Equal(queryParameter(q.Query, s.LearnQuery), id)
}

// targetID returns the session id in a path or a query, or nil.
func targetID(path, query []byte, s *route.Sticky) []byte {
	if s.LearnPath != "" {
		if v := pathParameter(path, s.LearnPath); len(v) > 0 {
			return v
		}
	}
	if s.LearnQuery != "" {
		return queryParameter(query, s.LearnQuery)
	}
	return nil
}

// pathParameter returns the value of the first ";name=value" in any segment of a
// path, up to the next ";" or "/", or nil.
func pathParameter(path []byte, name string) []byte {
	for {
		i := bytes.IndexByte(path, ';')
		if i < 0 {
			return nil
		}
		path = path[i+1:]
		if len(path) > len(name) && path[len(name)] == '=' && string(path[:len(name)]) == name {
			value := path[len(name)+1:]
			if end := bytes.IndexAny(value, ";/"); end >= 0 {
				value = value[:end]
			}
			return value
		}
	}
}

// queryParameter returns the raw value of the first such parameter, or nil.
// Only "&" separates parameters.
func queryParameter(query []byte, name string) []byte {
	for rest := query; len(rest) > 0; {
		var one []byte
		one, rest, _ = bytes.Cut(rest, []byte{'&'})
		if len(one) > len(name) && one[len(name)] == '=' && string(one[:len(name)]) == name {
			return one[len(name)+1:]
		}
	}
	return nil
}

// responseID returns the session id that a response gives its client, nil for none:
// in a cookie, in a header, or in the address of a redirect. deleted says that the
// response deletes the cookie instead.
func responseID(r *http1.Response, s *route.Sticky) (value []byte, deleted bool) {
	var location []byte
	for i := range r.Fields.Fields {
		f := &r.Fields.Fields[i]
		switch {
		case s.Learn != "" && f.Known == http1.SetCookie:
			if v, gone, ok := setCookie(f.Value, s.Learn); ok { // of several the last counts
				value, deleted = v, gone
			}
		case s.LearnHeader != "" && value == nil && http1.EqualFold(f.Name, s.LearnHeader):
			value = f.Value
		case s.LearnPath+s.LearnQuery != "" && http1.EqualFold(f.Name, "location"):
			location = f.Value
		}
	}
	if value == nil && location != nil {
		location, _, _ = bytes.Cut(location, []byte{'#'})
		path, query, _ := bytes.Cut(location, []byte{'?'})
		value = targetID(path, query, s)
	}
	if len(value) == 0 && !deleted {
		return nil, false
	}
	return value, deleted
}

// setCookie reads a Set-Cookie line if it is one of that name. deleted says that it
// deletes the cookie: the value is empty, or expired.
func setCookie(line []byte, name string) (value []byte, deleted, ok bool) {
	line = bytes.TrimLeft(line, " \t")
	if len(line) <= len(name) || line[len(name)] != '=' || string(line[:len(name)]) != name {
		return nil, false, false
	}
	value, rest, _ := bytes.Cut(line[len(name)+1:], []byte{';'})
	value = bytes.TrimRight(value, " \t")
	var expired, aged, lives bool
	for len(rest) > 0 {
		var one []byte
		one, rest, _ = bytes.Cut(rest, []byte{';'})
		key, v, _ := bytes.Cut(one, []byte{'='})
		switch key, v = bytes.TrimSpace(key), bytes.TrimSpace(v); {
		case http1.EqualFold(key, "max-age"):
			n, err := strconv.Atoi(string(v))
			aged, lives = err == nil, err == nil && n > 0
		case http1.EqualFold(key, "expires"):
			expired = isPast(v)
		}
	}
	return value, len(value) == 0 || aged && !lives || !aged && expired, true
}

// isPast reports whether the expiry date of a cookie has passed. Applications write
// dates in several formats.
func isPast(date []byte) bool {
	for _, layout := range []string{http.TimeFormat, "Mon, 02-Jan-2006 15:04:05 MST", time.RFC850, time.ANSIC, time.RFC1123Z} {
		if at, err := time.Parse(layout, string(date)); err == nil {
			return at.Before(time.Now())
		}
	}
	return false
}
