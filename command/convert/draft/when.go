package draft

import (
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// When is the block "when".
type When struct {
	Scheme string `json:",omitempty"`
	// Host is a name, or "~" and a pattern.
	Host string `json:",omitempty"`
	// Raw has a list for each part of the request that is compared as it was sent.
	Raw map[string]List `json:",omitempty"`
}

// The keys of When.Raw. The last five are followed by a name.
const (
	Client    = "client"
	Line      = "line"
	Protocol  = "protocol"
	Method    = "method"
	Target    = "target"
	Query     = "query"
	Header    = "header:"
	Count     = "count:"
	Cookie    = "cookie:"
	Parameter = "query:"
	File      = "file:"
)

// List has values, and patterns after "~". The first item that matches decides, and one after "!" is an exception. If
// none matches, a request passes only if the last is an exception. Every request passes an empty list.
type List []string

// networkMark begins the item for a network of clients. No pattern can begin like that.
const networkMark = "~*"

// Network returns the item that the addresses of a network match.
func Network(n netip.Prefix) string {
	if n.IsSingleIP() {
		return n.Addr().String()
	}
	return networkMark + n.String()
}

func matches(item, value string) bool {
	if network, ok := strings.CutPrefix(item, networkMark); ok {
		a, _ := netip.ParseAddr(value) // another text is in no network
		return netip.MustParsePrefix(network).Contains(a)
	}
	if source, ok := strings.CutPrefix(item, "~"); ok {
		return regexp.MustCompile(source).MatchString(value)
	}
	return item == value
}

func isException(item string) bool { return strings.HasPrefix(item, "!") }

func isNoException(item string) bool { return !isException(item) }

// HasOnlyExceptions reports whether all requests pass that match no item.
func (l List) HasOnlyExceptions() bool { return !slices.ContainsFunc(l, isNoException) }

// HasNoException reports whether all requests pass that match an item.
func (l List) HasNoException() bool { return !slices.ContainsFunc(l, isException) }

// Not returns the list that the other requests pass.
func (l List) Not() List {
	other := make(List, len(l))
	for i, item := range l {
		if other[i] = "!" + item; isException(item) {
			other[i] = item[1:]
		}
	}
	return other
}

// isValues reports whether a list names each of a few values that passes it.
func (l List) isValues() bool {
	const few = 16 // each is compared with every item of another list
	return len(l) > 0 && len(l) <= few && !slices.ContainsFunc(l, func(item string) bool {
		return isException(item) || strings.HasPrefix(item, "~") || utf8.RuneCountInString(item) < len(item)
	})
}

// accepts reports whether a value in ASCII passes.
func (l List) accepts(value string) bool {
	for _, item := range l {
		if matches(strings.TrimPrefix(item, "!"), value) {
			return !isException(item)
		}
	}
	return len(l) == 0 || isException(l[len(l)-1])
}

// Covers reports whether a request certainly passes l if it passes o.
func (l List) Covers(o List) bool {
	first := len(o) - len(l)
	switch {
	case len(l) == 0, first >= 0 && o[:first].HasOnlyExceptions() && slices.Equal(o[first:], l):
		return true
	case o.isValues():
		return !slices.ContainsFunc(o, func(value string) bool { return !l.accepts(value) })
	}
	return first >= 0 && l.HasOnlyExceptions() && slices.Equal(o[:len(l)], l)
}

// Excludes reports whether certainly no request passes both lists.
func (l List) Excludes(o List) bool {
	return len(l) > 0 && len(o) > 0 && (l.Not().Covers(o) || o.Not().Covers(l))
}

// And returns the list for the requests that pass two, of which the second is not empty. It reports whether there is one.
// An empty result means that no request passes both.
func (l List) And(o List) (List, bool) {
	switch {
	case o.Covers(l):
		return l, true
	case l.isValues():
		return slices.DeleteFunc(slices.Clone(l), func(value string) bool { return !o.accepts(value) }), true
	case o.isValues():
		return o.And(l)
	case l.HasOnlyExceptions():
		return slices.Concat(l, o), true
	case o.HasOnlyExceptions():
		return slices.Concat(o, l), true
	}
	return nil, false
}

// With returns the condition with another list for a part.
func (w When) With(part string, l List) When {
	raw := map[string]List{}
	maps.Copy(raw, w.Raw)
	raw[part], w.Raw = l, raw
	return w
}

func (w When) isZero() bool { return len(w.Scheme)+len(w.Host)+len(w.Raw) == 0 }

func (w When) items() (n int) {
	for _, l := range w.Raw {
		n += len(l)
	}
	return n
}

// Covers reports whether w holds whenever o does.
func (w When) Covers(o When) bool {
	for part, l := range w.Raw {
		if !l.Covers(o.Raw[part]) {
			return false
		}
	}
	return (w.Scheme == "" || w.Scheme == o.Scheme) && (w.Host == "" || w.Host == o.Host)
}

// excludes reports whether w and o certainly never hold together.
func (w When) excludes(o When) bool {
	for part, l := range w.Raw {
		if l.Excludes(o.Raw[part]) {
			return true
		}
	}
	return w.Scheme != "" && o.Scheme != "" && w.Scheme != o.Scheme
}

// or returns the condition that holds if w or o does. It reports whether they differ only in one list, which allows that.
func (w When) or(o When) (When, bool) {
	for _, part := range sortedKeys(w.Raw) {
		if l := w.Raw[part]; l.HasNoException() && len(o.Raw[part]) > 0 && Key(w.With(part, nil)) == Key(o.With(part, nil)) {
			return w.With(part, slices.Concat(l, o.Raw[part])), true
		}
	}
	return w, false
}

// methods returns the option method, if that says the same as the list: its GET includes HEAD.
func (w When) methods() []string {
	l := w.Raw[Method]
	if !l.isValues() || slices.Contains(l, "GET") && !slices.Contains(l, "HEAD") || !usualMethods.Covers(l) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l), func(m string) bool { return m == "HEAD" && slices.Contains(l, "GET") })
}

var usualMethods = List{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE"}

// forClients returns the option's items for the client's address. nginx compares texts, so a value that is not an address
// in its shortest form becomes a pattern.
func (l List) forClients() List {
	l = slices.Clone(l)
	for i, item := range l {
		value := strings.TrimPrefix(item, "!")
		negation := strings.TrimSuffix(item, value)
		a, err := netip.ParseAddr(value)
		if network, ok := strings.CutPrefix(value, networkMark); ok {
			l[i] = negation + network
		} else if isAddress := err == nil && a.Unmap().WithZone("").String() == value; !isAddress && !strings.HasPrefix(value, "~") {
			l[i] = negation + "~^" + regexp.QuoteMeta(value) + "$"
		}
	}
	return l
}

var protocols = []string{"HTTP/1.0", "HTTP/1.1", "HTTP/2.0", "HTTP/3.0"}

// forProtocols returns the option's items for the protocol. It rejects a value that no request has, so that becomes a pattern.
func (l List) forProtocols() List {
	l = slices.Clone(l)
	for i, item := range l {
		if value := strings.TrimPrefix(item, "!"); !slices.Contains(protocols, value) && !strings.HasPrefix(value, "~") {
			l[i] = strings.TrimSuffix(item, value) + "~^" + regexp.QuoteMeta(value) + "$"
		}
	}
	return l
}

func (w When) write(l *lines) {
	raw := maps.Clone(w.Raw)
	if clients := raw[Client]; clients != nil {
		raw[Client] = clients.forClients()
	}
	if versions := raw[Protocol]; versions != nil {
		raw[Protocol] = versions.forProtocols()
	}
	if methods := w.methods(); methods != nil {
		l.list("method", methods)
		delete(raw, Method)
	}
	if l.text("scheme", w.Scheme); w.Host != "" {
		l.table("header", map[string]string{"Host": w.Host})
	}
	writeTable(l, "raw", raw, func(items List) string {
		if len(items) == 1 {
			return quote(items[0])
		}
		return listOf(items)
	})
}
