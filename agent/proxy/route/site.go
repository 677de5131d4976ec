package route

// Facts say which conditions a request meets.
type Facts interface {
	// Meets reports whether the request meets a condition, and whether that is known.
	Meets(*Condition) (met, known bool)
}

// Site is a table as one request sees it: at its host, and with the conditions that it meets.
type Site[T any] struct {
	table *Table[T]
	host  []byte
	facts Facts
}

// At returns the table for a request. With nil facts, it meets no condition.
func (t *Table[T]) At(host []byte, facts Facts) Site[T] {
	return Site[T]{table: t, host: Hostname(host), facts: facts}
}

// Find is Site.Find for a request that meets no condition.
func (t *Table[T]) Find(host, path []byte) Match[T] { return t.At(host, nil).Find(path) }

// Match returns the route of such a request, or nothing.
func (t *Table[T]) Match(host, path []byte) T { return t.Find(host, path).Route }

// holds reports whether the conditions of an entry hold for a cleaned path. If that is not known, they hold
// for a route that restricts, so that no rule is left out.
func (s Site[T]) holds(e *entry[T], path []byte) bool {
	if e.when != nil {
		if s.facts == nil {
			return false
		}
		if met, known := s.facts.Meets(e.when); !met && (known || !e.restricts) {
			return false
		}
	}
	return e.pattern == nil || e.pattern.MatchString(string(path)) // a copy, or all paths would have to be on the heap
}

// lookUp returns the entry for a cleaned path, or nil.
func (s Site[T]) lookUp(path []byte) (found *entry[T]) {
	s.table.clean.each(s.host, path, func(e *entry[T]) bool {
		if s.holds(e, path) {
			found = e
		}
		return found == nil
	})
	return found
}

// eachRule visits the entry for a cleaned path, and then those from which it takes the request, with the rules of
// theirs that still hold.
func (s Site[T]) eachRule(path []byte, visit func(*entry[T], *traits[T])) {
	var chosen, last *entry[T]
	s.table.clean.each(s.host, path, func(e *entry[T]) bool {
		if chosen == nil {
			if !s.holds(e, path) {
				return true
			}
			chosen, last = e, e
			visit(e, e.traits)
			return s.table.restricts
		}
		if !last.isConditional() && !e.sharesPrefix(last) {
			return false // a longer path without a condition has its own rules
		}
		if rules := e.rulesFor(chosen); rules != nil && s.holds(e, path) {
			visit(e, rules)
		}
		if !e.isConditional() {
			last = e
		}
		return true
	})
}

func (e *entry[T]) sharesPrefix(o *entry[T]) bool { return e.host == o.host && e.prefix == o.prefix }

// rulesFor returns what holds of the entry for a request that an earlier one has taken, or nil.
func (e *entry[T]) rulesFor(chosen *entry[T]) *traits[T] {
	switch {
	case e.route == chosen.route:
		return nil
	case !e.isConditional():
		return e.guard // its respond is for what no other route takes, as in a list of allowed extensions
	case e.route.Order > chosen.route.Order:
		return nil // that is how the operator makes an exception
	case e.restricts && e.sharesPrefix(chosen) && chosen.isConditional() && chosen.route.Respond.Status == 0:
		return e.traits // only their names have decided, which must not undo a rejection
	}
	return e.guard
}

// Reaches reports whether some request at or below one of a route's paths gets that route.
func (s Site[T]) Reaches(r *Route, path string) (found bool) {
	ix := s.table.sent
	if s.table.clean != nil {
		ix, path = s.table.clean, cleanPrefix(path)
	}
	ix.each(s.host, []byte(path), func(e *entry[T]) bool {
		found = e.route.Name == r.Name
		return !found && e.refines()
	})
	return found
}
