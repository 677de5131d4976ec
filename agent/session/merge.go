package session

import (
	"cmp"
	"slices"
)

// Merge merges two records of one session that were written on two sides of a partition. For
// each attribute the higher stamp wins, and a tombstone wins over everything. Of a named id,
// the record with the higher version wins as a whole.
//
// On contents, Merge is commutative, associative and idempotent. The result has the higher
// version of the two; if it is equal to neither, the caller must give it a new one. conflicts
// is the number of attributes that both sides have changed.
func Merge(a, b *Record) (m *Record, conflicts int) {
	if a == nil {
		return b, 0
	}
	if b == nil {
		return a, 0
	}
	hi, lo := a, b
	if c := a.Version().Compare(b.Version()); c < 0 || c == 0 && a.Sum() < b.Sum() {
		hi, lo = b, a
	}
	n := *hi
	n.Ops, n.filter = mergeOps(a.Ops, b.Ops), nil
	if n.ID.Named() {
		return &n, 0
	}
	n.Created = min(a.Created, b.Created)
	if a.Dead || b.Dead {
		n.Dead, n.Attrs = true, Attrs{}
		n.SetLabels(Labels{Rotated: max(a.Labels().Rotated, b.Labels().Rotated)})
		return &n, 0
	}
	var set []*Attr
	for y := range lo.Attrs.All {
		if x := hi.Attrs.get(y.Name); x != nil {
			if x.sum == y.sum {
				continue
			}
			conflicts++
			if c := y.Stamp.Compare(x.Stamp); c < 0 || c == 0 && y.sum < x.sum {
				continue
			}
		}
		set = append(set, y)
	}
	n.Attrs = n.Attrs.with(set, true)
	return &n, conflicts
}

// Restamp returns r with another version.
func (r *Record) Restamp(v Version) *Record {
	n := *r
	n.Gen, n.Ver = v.Gen, v.Ver
	return &n
}

// SameContent reports whether two records have the same attributes. Versions and remembered
// operations may differ.
func SameContent(a, b *Record) bool {
	return a.Dead == b.Dead && a.Labels().Rotated == b.Labels().Rotated && a.Attrs.totals() == b.Attrs.totals()
}

// mergeOps returns the operations of both lists. If both sides did one, the earlier version
// counts: that was the first response. None may be forgotten because of the next one, which may be
// the other side's.
func mergeOps(a, b []Op) []Op {
	if len(a) == 0 {
		return b
	}
	if len(b) == 0 {
		return a
	}
	out := slices.Clone(a)
	at := make(map[OpID]int, len(a)) // there may be thousands on each side
	for i := range a {
		at[a[i].ID] = i
	}
	for _, o := range b {
		if i, ok := at[o.ID]; !ok {
			at[o.ID] = len(out)
			out = append(out, o)
		} else if o.compare(&out[i]) < 0 {
			out[i] = o
		}
	}
	for i := range out {
		out[i].Forget = false
	}
	slices.SortFunc(out, func(x, y Op) int { return cmp.Or(cmp.Compare(x.At, y.At), slices.Compare(x.ID[:], y.ID[:])) })
	return out
}

// compare orders the entries of two sides for one operation.
func (o *Op) compare(p *Op) int {
	auto := func(o *Op) int {
		if o.Auto {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(o.Ver, p.Ver), cmp.Compare(o.Body, p.Body), cmp.Compare(o.Value, p.Value),
		cmp.Compare(auto(o), auto(p)), cmp.Compare(p.At, o.At))
}
