package request

// List has what one part has finished or released within a step, until the part that goes on with it drains the list.
// It reuses its memory. The zero value is empty.
type List[T any] struct {
	items []T
	next  int
}

// Ready has the ops that the gate has to admit: new ones, and those whose reason to wait is over.
type Ready = List[*Op]

// maxKept bounds the memory that an empty list keeps, in items.
const maxKept = 4096

// Add appends items.
func (l *List[T]) Add(items ...T) { l.items = append(l.items, items...) }

// Next removes the first item. It reports false if there is none.
func (l *List[T]) Next() (item T, ok bool) {
	if l.next == len(l.items) {
		return item, false
	}
	item, l.items[l.next] = l.items[l.next], item
	l.next++
	if l.next == len(l.items) {
		l.items, l.next = l.items[:0], 0
		if cap(l.items) > maxKept {
			l.items = nil
		}
	}
	return item, true
}

// Drain removes and yields the items in order, also those that are added meanwhile.
func (l *List[T]) Drain(yield func(T) bool) {
	for {
		item, ok := l.Next()
		if !ok || !yield(item) {
			return
		}
	}
}
