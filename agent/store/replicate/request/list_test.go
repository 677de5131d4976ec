package request

import (
	"slices"
	"testing"
)

func TestList_drainsWhatIsAddedMeanwhile(t *testing.T) {
	t.Parallel()
	var l List[int]
	var got []int
	l.Add(1, 2)
	for n := range l.Drain {
		got = append(got, n)
		if n < 5 {
			l.Add(n + 2)
		}
	}
	if want := []int{1, 2, 3, 4, 5, 6}; !slices.Equal(got, want) {
		t.Errorf("drained %v, want %v", got, want)
	}
}

func TestList_reusesItsMemory(t *testing.T) {
	var l Ready
	o := &Op{}
	allocations := testing.AllocsPerRun(100, func() {
		l.Add(o, o, o)
		for range l.Drain {
		}
	})
	if allocations != 0 || slices.Contains(l.items[:cap(l.items)], o) {
		t.Errorf("%v allocations, and the list keeps %v", allocations, l.items[:cap(l.items)])
	}
}
