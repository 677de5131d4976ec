package nginx

import (
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// rawPart returns the key of when.raw that has exactly the value of a template, or "".
func (r request) rawPart(value string) string {
	name := unknownName(value)
	switch {
	case r.site.definedBy[name] != "": // its name may look like that of a header
		return ""
	case value == vTarget:
		return draft.Target
	case value == vQuery:
		return draft.Query
	case value == vHostHeader:
		return draft.Header + "Host"
	case name == "remote_addr" && knowsClient(r):
		return draft.Client
	case name == "server_protocol" && r.hasSameProtocols():
		return draft.Protocol
	case name == "request" && r.hasSameProtocols():
		return draft.Line
	case name == "request_method":
		return draft.Method
	case strings.HasPrefix(name, "http_") && name != "http_":
		header := textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(name[len("http_"):], "_", "-"))
		if (r.server.readsUnderscores() || r.listener.fallback.readsUnderscores()) && header != "User-Agent" && header != "X-Forwarded-For" { // nginx looks these two up by their names
			header = strings.ReplaceAll(header, "-", "_")
		}
		return draft.Header + header
	case strings.HasPrefix(name, "cookie_") && name != "cookie_":
		return draft.Cookie + name[len("cookie_"):]
	case strings.HasPrefix(name, "arg_") && name != "arg_":
		return draft.Parameter + name[len("arg_"):]
	}
	return ""
}

// hasSameProtocols reports whether clients use the same version of HTTP with both servers. With TLS, Rondel always offers HTTP/2.
func (r request) hasSameProtocols() bool {
	offersHTTP2 := func(listen *directive) bool { return slices.Contains(listen.Args, "http2") }
	return !r.listener.tls || r.server.isOn("http2") || slices.ContainsFunc(r.listener.lines, offersHTTP2)
}

func (s *server) readsUnderscores() bool {
	return s.isOn("underscores_in_headers") || s.last("ignore_invalid_headers").Arg(0) == "off"
}

// rawPatterns returns those for an expression, or nil if it has no form in RE2.
func (c *conversion) rawPatterns(t test) []*pattern.Pattern {
	key := test{text: t.text, ignoresCase: t.ignoresCase}
	list, known := c.rawForms[key]
	if !known {
		list, _ = pattern.RawFromPCRE(t.text, t.ignoresCase) // nil is reported where it is used
		c.rawForms[key] = list
	}
	return list
}

// listOf returns the list that a value passes if it passes a test, or nil.
func (c *conversion) listOf(t test) (list draft.List) {
	switch {
	case t.network.IsValid():
		list = draft.List{draft.Network(t.network)}
	case t.re == isSet:
		list = draft.List{"!", "!0"}
	case t.isRegex:
		list = itemsOf(c.rawPatterns(t))
	case t.ignoresCase && strings.ContainsFunc(t.text, unicode.IsLetter), strings.IndexAny(t.text, "~!") == 0, strings.ContainsFunc(t.text, unicode.IsControl):
		t.text, t.isRegex = "^"+pattern.Quote(t.text)+"$", true
		return c.listOf(t)
	default:
		list = draft.List{t.text}
	}
	if t.isNegated && list != nil {
		return list.Not()
	}
	return list
}

// itemsOf returns the list that a value passes if it matches one of some patterns.
func itemsOf(patterns []*pattern.Pattern) (list draft.List) {
	for _, p := range patterns {
		if p.Except != nil {
			list = append(list, "!~"+p.Except.Source)
		}
		list = append(list, "~"+p.Source)
	}
	return list
}

// doubtfulValues returns a list of at least the values that match an expression without a form in RE2.
// If it cannot tell, it returns the empty list, which every value passes.
func doubtfulValues(t test) draft.List { return itemsOf(pattern.LoosenRaw(t.text, t.ignoresCase)) }

// compareRaw is compare for a raw part of the request. An expression that no list stands for costs only the values that it may match.
func compareRaw(r request, part string, t test, yes, no, unsure way) []answer {
	if list := r.conv.listOf(t); list != nil {
		passes := func(r request) []answer { return yes(r.rawCaptured(part, t)) }
		return splitRaw(r, []branch{{part, list, passes}}, no, unsure)
	}
	withoutMatch := no
	if t.isNegated {
		withoutMatch = yes
	}
	return splitRaw(r, []branch{{part, doubtfulValues(t), unsure}}, withoutMatch, unsure)
}

// rawCaptured sets the captures of a test that a part has passed. Only redirects can use them, and only those of the target.
func (r request) rawCaptured(part string, t test) request {
	if !t.isRegex || t.isLiteral || t.isNegated || t.re == isSet {
		return r
	}
	list, known := r.conv.rawPatterns(t), r.when.Raw[part]
	if len(list) > 1 {
		return r.withLostCaptures()
	}
	decides := part == draft.Target && len(known) > 0 && known[len(known)-1] == "~"+list[0].Source && known[:len(known)-1].HasOnlyExceptions()
	return r.withoutCaptures().captured(list[0], func(n int) string {
		if decides && n <= 9 {
			return "${target" + strconv.Itoa(n) + "}"
		}
		return unknown(strconv.Itoa(n))
	})
}

// branch is for the requests in which a part passes a list.
type branch struct {
	part string
	list draft.List
	way  way // nil: they go on like those that take no branch
}

// taken lists conditions whose requests have gone another way. A request that starts again need not test them.
type taken struct {
	key  string
	rest *taken
}

func (t *taken) has(when draft.When) bool {
	for key := draft.Key(when); t != nil; t = t.rest {
		if t.key == key {
			return true
		}
	}
	return false
}

// splitRaw follows the requests of each branch, and then the others. A request takes the first branch that it passes.
func splitRaw(r request, branches []branch, otherwise, unsure way) (answers []answer) {
	left := r // without the exceptions so far
	follow := func(b branch, passing request) {
		if b.way == nil || r.taken.has(passing.when) {
			return
		}
		if own := b.way(passing); own != nil {
			answers, r.taken = append(answers, own...), &taken{draft.Key(passing.when), r.taken}
		}
	}
	for i, b := range branches {
		known := left.when.Raw[b.part]
		switch {
		case r.conv.isSpent(r.scope.d):
			return nil
		case known.Excludes(b.list):
			continue
		case b.list.Covers(known): // all that are left take it
			if b.way != nil && draft.Key(left.when) == draft.Key(r.when) {
				return append(answers, b.way(left)...)
			}
			follow(b, left)
			return append(answers, otherwise(r)...)
		}
		narrowed := func(list draft.List) (request, bool) {
			both, ok := known.And(list)
			inner := left
			inner.when = left.when.With(b.part, both)
			return inner, ok
		}
		passing, canPass := narrowed(b.list)
		failing, canFail := narrowed(b.list.Not())
		switch {
		case canPass && len(passing.when.Raw[b.part]) == 0: // no value is left for it
		case canFail && len(failing.when.Raw[b.part]) == 0 && b.way == nil:
			return append(answers, otherwise(r)...)
		case b.way == nil && canFail:
			left = failing
		case !canPass && r.taken.has(left.when.With(b.part, b.list)): // no list is needed for both, since none of these requests passes
		case b.way != nil && canPass:
			follow(b, passing)
		case b.way != nil && canFail: // the routes for the other requests come first
			return slices.Concat(answers, splitRaw(failing, branches[i+1:], otherwise, unsure), b.way(left), otherwise(r))
		default:
			return slices.Concat(answers, unsure(left), otherwise(r))
		}
	}
	return append(answers, otherwise(r)...)
}
