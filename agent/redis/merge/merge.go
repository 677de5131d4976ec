package merge

import (
	"bytes"
	"slices"
)

// MaxBytes is the size of the largest value that is merged: comparing one takes up to a microsecond
// for each byte.
const MaxBytes = 256 << 10

// mostLevels is how deep entries are compared. Below, the later value wins.
const mostLevels = 20

// Values returns next with what current has changed since base. lost reports that the result lacks
// a change of one of the two.
func Values(base, current, next []byte) (merged []byte, lost bool) {
	if bytes.Equal(base, current) || bytes.Equal(current, next) {
		return next, false
	}
	f, all := formatOf(base, current, next)
	if f == nil {
		return next, true
	}
	if b, c, n := all[0], all[1], all[2]; len(c.all) == 0 && !b.isList && !n.isList && !bytes.Equal(base, next) {
		kept, lost := afterLogout(f.inner(), b, n)
		return f.join(kept), lost
	}
	return merge(f, base, current, next, 0)
}

// Deleted is Values for a value that was deleted since base. It returns nil if nothing is left of next.
func Deleted(base, next []byte) (merged []byte, lost bool) {
	f, all := formatOf(base, next)
	if f == nil {
		return append([]byte{}, next...), true
	}
	kept, lost := afterLogout(f.inner(), all[0], all[1])
	if !slices.ContainsFunc(kept.all, func(x entry) bool { return !isExpressCookie(x) }) {
		return nil, lost
	}
	if kept.class != "" {
		return nil, true // an object needs all its properties
	}
	return f.join(kept), lost
}

// afterLogout returns what is left of n when the other side has removed all entries of b. An entry of
// which n has changed only a part stays removed, since the rest of it may be the login.
func afterLogout(f format, b, n entries) (kept entries, lost bool) {
	kept = n
	if n.isList {
		added, ok := appended(b.all, n.all)
		kept.all = added
		return kept, !ok && !isSubsequence(n.all, b.all)
	}
	kept.all = nil
	before := b.byKey()
	for _, x := range n.all {
		switch old, was := before[x.key]; {
		case !was, isExpressCookie(x):
			kept.all = append(kept.all, x)
		case !bytes.Equal(old, x.value):
			lost = true
			if parts, _ := f.split(old); len(parts.all) == 0 {
				kept.all = append(kept.all, x)
			}
		}
	}
	return kept, lost
}

// isExpressCookie reports whether the entry is express-session's own. Every request renews it, and
// express-session fails on a session without it.
func isExpressCookie(x entry) bool {
	return x.key == `"cookie"` && bytes.Contains(x.value, []byte(`"originalMaxAge"`))
}

// merge merges three valid values. base is nil if both sides have added the value.
func merge(f format, base, current, next []byte, level int) (merged []byte, lost bool) {
	switch {
	case bytes.Equal(current, next), bytes.Equal(base, current):
		return next, false
	case bytes.Equal(base, next):
		return current, false
	case level == mostLevels:
		return next, true
	}
	c, isSplit := f.split(current)
	n, isToo := f.split(next)
	b, wasSplit := entries{isList: true}, true
	if base != nil {
		b, wasSplit = f.split(base)
	}
	if !isSplit || !isToo || !wasSplit || b.class != n.class || c.class != n.class {
		return next, true
	}
	out := entries{class: n.class, isList: c.isList && n.isList && (b.isList || len(b.all) == 0)}
	switch {
	case out.isList:
		if out.all, lost = mergeLists(b.all, c.all, n.all); lost {
			return next, true
		}
	case haveStableKeys(b, c, n):
		out.all, lost = mergeMaps(f.inner(), b, c, n, level+1)
	default:
		return next, true
	}
	if lost && base == nil && level > 0 {
		return next, true // two new values that disagree are different things, such as two users
	}
	return f.join(out), lost
}

// haveStableKeys reports whether a key means the same entry in all three values. PHP's unset leaves
// the indexes of a list as they are, while other functions number its elements anew.
func haveStableKeys(b, c, n entries) bool {
	before := b.byKey()
	for _, e := range [...]entries{b, c, n} {
		if len(e.byKey()) < len(e.all) {
			return false
		}
		if !e.isList {
			continue
		}
		for _, x := range e.all {
			old, was := before[x.key]
			if !x.isIndex || was && !bytes.Equal(old, x.value) || !was && !b.isList {
				return false
			}
		}
	}
	return true
}

// mergeMaps merges entries with the same key.
func mergeMaps(f format, b, c, n entries, level int) (out []entry, lost bool) {
	before, now, later := b.byKey(), c.byKey(), n.byKey()
	for _, x := range c.all {
		old, was := before[x.key]
		value, is := later[x.key]
		switch {
		case is:
			depth, conflict := level, false
			if x.isIndex {
				depth = mostLevels // an element of a list is taken as a whole
			}
			x.value, conflict = merge(f, old, x.value, value, depth)
			out, lost = append(out, x), lost || conflict && !isExpressCookie(x)
		case !was:
			out = append(out, x)
		case !bytes.Equal(old, x.value):
			lost = true // next has removed what current has changed
		}
	}
	for _, x := range n.all {
		_, isThere := now[x.key]
		if old, was := before[x.key]; !isThere && (!was || !bytes.Equal(old, x.value)) {
			out, lost = append(out, x), lost || was
		}
	}
	return out, lost
}
