package route

import (
	"bytes"
	"iter"
	"slices"
	"sync"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Site is a table as one request sees it: at its host, and with the conditions that it meets. It counts the request's
// work, so check Excess before you rely on a result.
type Site struct {
	table *Table
	host  []byte

	request  *http1.Request // nil: it meets no condition, unless reported says so
	https    bool
	client   []byte // its address as text
	protocol string // its version of HTTP
	reported map[string]bool
	switches *switchStates // nil until a condition needs them

	meter
	memo *memo // nil until it is needed
}

// memo has what a Site has found out. Connections share these, so that an idle one holds none.
type memo struct {
	query      []byte
	parameters []parameter // of the query; empty until they are needed
	names      []byte      // their memory
	met        []Met       // by the number of the condition
	values     []values

	path     []byte // the last one that was looked up
	haystack haystack
	hits     []Hit
	hasHits  bool
}

var memos = sync.Pool{New: func() any { return new(memo) }}

// At returns the table for a request that meets no condition.
func (t *Table) At(host []byte) Site {
	return Site{table: t, host: Hostname(host), meter: meter{mayWait: true}}
}

// For returns the table for a request in an event loop.
func (t *Table) For(q *http1.Request, https bool) Site {
	return Site{table: t, host: Hostname(q.Host), request: q, https: https}
}

// SetClient names the client's address and its version of HTTP, for the conditions on them. Call it before any lookup.
func (s *Site) SetClient(address []byte, protocol string) { s.client, s.protocol = address, protocol }

// Reported returns the table for the request of another agent, which has sent its Site.Report.
func (t *Table) Reported(host []byte, report map[string]bool) Site {
	s := t.At(host)
	if s.reported = report; report == nil {
		s.reported = map[string]bool{}
	}
	return s
}

// AtHost returns the table for the same request at another host.
func (s *Site) AtHost(host []byte) Site {
	other := *s
	other.host, other.memo = Hostname(host), nil
	return other
}

// Named is Table.Named.
func (s *Site) Named(name string) *Entry { return s.table.Named(name) }

// Release frees the Site's memory. The Site can still be used, but evaluates its conditions again.
func (s *Site) Release() {
	const large = 16 << 10
	m := s.memo
	if s.memo = nil; m == nil || s.text > large || cap(m.path)+cap(m.query) > large {
		return
	}
	for i := range m.values {
		clear(m.values[i].list) // they point into the request
	}
	clear(m.hits[:cap(m.hits)])
	m.met, m.values, m.parameters, m.hasHits = m.met[:0], m.values[:0], m.parameters[:0], false
	memos.Put(m)
}

// useQuery makes the memo one for a query. Conditions without a parameter stay evaluated.
func (s *Site) useQuery(query []byte) *memo {
	if s.memo == nil {
		s.memo = memos.Get().(*memo)
	}
	m := s.memo
	if len(s.table.compiled.subjects) == 0 || bytes.Equal(m.query, query) {
		return m
	}
	m.query, m.parameters, m.hasHits = append(m.query[:0], query...), m.parameters[:0], false
	if len(m.values) > 0 {
		m.values = slices.DeleteFunc(m.values, func(v values) bool { return v.inQuery })
		for _, c := range s.table.compiled.conditions {
			if c.readsQuery {
				m.met[c.number] = unevaluated
			}
		}
	}
	return m
}

// Hit is an entry that matches a request.
type Hit struct {
	*Entry
	Met Met // at least MayBeMet
}

// Matching returns the entries that compete for a cleaned path with a query, in their order of precedence. The first one
// that IsMet gets the request, and the others would get it otherwise. The list ends with the first prefix that has an entry
// without a condition. It is valid until the next call of Matching or Find.
func (s *Site) Matching(path, query []byte) []Hit {
	if s.table.clean == nil {
		return nil
	}
	m := s.useQuery(query)
	if m.hasHits && bytes.Equal(m.path, path) {
		return m.hits
	}
	s.usePath(path)
	var last *Entry // without a condition
	taken := false
	s.table.clean.each(s.host, path, func(e *Entry) bool {
		if last != nil && !e.sharesPrefix(last) {
			return false
		}
		if !e.IsConditional() {
			last = e
		} else if taken && !e.HasRules() && e.Root == "" { // nobody asks about it
			return true
		}
		if met := s.holds(e); met != NotMet {
			m.hits, taken = append(m.hits, Hit{e, met}), taken || met >= IsMet
		}
		return s.excess == NoExcess
	})
	m.hasHits = true
	return m.hits
}

func (s *Site) usePath(path []byte) {
	m := s.memo
	m.path, m.hits, m.hasHits = append(m.path[:0], path...), m.hits[:0], false
	m.haystack.folded = m.haystack.folded[:0]
	s.text += len(path)
	s.spend(&s.pathWork, len(path)/bytesPerWork)
}

// holds compares the memo's path and query with an entry's pattern and condition.
func (s *Site) holds(e *Entry) Met {
	s.pathWork++
	if met := s.meets(e.when); met != NotMet && s.fitsPattern(e) {
		return met
	}
	return NotMet
}

// fitsPattern reports whether an entry has no pattern, or one that matches the memo's path.
func (s *Site) fitsPattern(e *Entry) bool {
	m := s.memo
	if e.pattern == nil {
		return true
	}
	if len(m.haystack.folded) == 0 && s.spend(&s.pathWork, len(m.path)) {
		m.haystack.reset()
		m.haystack.add(m.path)
	}
	return s.mayMatch(e.pattern, &m.haystack, &s.pathWork) && s.spend(&s.pathWork, e.pattern.cost(len(m.path))) && e.pattern.regexp().Match(m.path)
}

// Matches reports whether an entry matches a cleaned path with a query, whether or not it is among those that compete for it.
func (s *Site) Matches(e *Entry, path, query []byte) bool {
	if !e.fits(path) || !e.IsConditional() {
		return e.fits(path)
	}
	if m := s.useQuery(query); !bytes.Equal(m.path, path) || !m.hasHits {
		s.usePath(path)
	}
	return s.holds(e) != NotMet
}

// Around yields all entries whose path fits a cleaned one, in their order of precedence. It ignores patterns and conditions.
func (s *Site) Around(path []byte) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		if s.table.clean != nil {
			s.table.clean.each(s.host, path, yield)
		}
	}
}

// Reachable is Around without the entries of wider hosts, if one of this host's takes all requests that are left.
func (s *Site) Reachable(path []byte) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		var last *Entry
		for e := range s.Around(path) {
			if last != nil && !e.sharesPrefix(last) || !yield(e) {
				return
			}
			if e.Prefix == "" && !e.Exact && !e.IsConditional() {
				last = e
			}
		}
	}
}

// HasRules reports whether some route of the host keeps requests or files from clients.
func (s *Site) HasRules() (found bool) {
	if s.table.clean != nil {
		s.table.clean.eachHost(s.host, func(p *paths) bool {
			found = p.hasRules
			return !found
		})
	}
	return found
}

// Pages yields the paths for which some route may give the file at a cleaned path, by adding a suffix such as ".html".
func (s *Site) Pages(path []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, suffix := range s.table.pageSuffixes {
			end := len(path) - len(suffix)
			if end > 0 && string(path[end:]) == suffix && s.addsSuffix(path[:end], suffix) && !yield(path[:end]) {
				return
			}
		}
	}
}

func (s *Site) addsSuffix(page []byte, suffix string) bool {
	for e := range s.Around(page) {
		if slices.Contains(e.pageSuffixes, suffix) {
			return true
		}
	}
	return suffix == htmlSuffix && s.table.triesHTML
}

// Report says which of the host's conditions the request meets with a query, for Table.Reported. It reveals no value.
func (s *Site) Report(query []byte) (report map[string]bool) {
	if len(s.table.compiled.conditions) == 0 {
		return nil
	}
	report = map[string]bool{}
	s.useQuery(query)
	s.table.clean.eachHost(s.host, func(p *paths) bool {
		for _, c := range p.conditions {
			report[c.key] = s.meets(c) >= IsMet
		}
		return true
	})
	return report
}

// Reaches reports whether some request at or below one of a route's paths gets that route.
func (s *Site) Reaches(r *Route, path string) (found bool) {
	ix := s.table.sent
	if s.table.clean != nil {
		ix, path = s.table.clean, cleanPrefix(path)
	}
	ix.each(s.host, []byte(path), func(e *Entry) bool {
		found = e.Name == r.Name
		return !found && e.refines()
	})
	return found
}
