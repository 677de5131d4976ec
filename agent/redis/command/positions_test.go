package command

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// namedList is a list, and the values that it should have.
type namedList struct {
	fields keyvalue.Fields
	want   []string
}

func newNamedList(names []string) *namedList {
	l := &namedList{want: slices.Compact(slices.Sorted(slices.Values(names)))}
	var set []Field
	for _, name := range l.want {
		set = append(set, Field{Name: name, Value: []byte(name)})
	}
	l.fields = session.AsKey(nil, 0).Fields.With(List, set, nil)
	return l
}

// insert returns how many other elements it has renamed.
func (l *namedList) insert(at int) int {
	value := fmt.Sprint("new ", len(l.want))
	c := &call{key: keyvalue.Key{Type: List, Fields: l.fields}}
	c.insert(at, []Field{{Value: []byte(value)}})
	l.fields, l.want = l.fields.With(List, c.change.Set, c.change.Remove), slices.Insert(l.want, at, value)
	return len(c.change.Set) - 1
}

func (l *namedList) check(t *testing.T) {
	t.Helper()
	var got []string
	for e := range l.fields.Range(keyvalue.ByName, 0, false) {
		if got = append(got, string(e.Value)); e.Name != string(e.Value) && len(e.Name) > maxPrefix+maxDigits {
			t.Fatalf("an element has the name %q", e.Name)
		}
	}
	if !slices.Equal(got, l.want) {
		t.Fatalf("%.500q, want %.500q", strings.Join(got, ","), strings.Join(l.want, ","))
	}
}

func TestInsert_renamesOnlyNeighbors(t *testing.T) {
	t.Parallel()
	const length, insertions = 2000, 400
	for kind, name := range map[string]func(int) string{
		"pushed":  func(i int) string { return positionName(middlePosition + int64(i)) },
		"first":   func(i int) string { return positionName(int64(i)) },
		"last":    func(i int) string { return positionName(1<<32 - 1 - int64(i)) },
		"decimal": strconv.Itoa,
		"padded":  func(i int) string { return fmt.Sprintf("%040d", i) },
		"words":   func(i int) string { return "élément " + strconv.FormatInt(int64(i), 36) },
		"signs":   func(i int) string { return strconv.Itoa(-1 - i) },
	} {
		names := make([]string, length)
		for i := range names {
			names[i] = name(i)
		}
		for place, at := range map[string]func(i int) int{
			"after one element":  func(int) int { return length / 2 },
			"before one element": func(i int) int { return length/2 + i },
			"between the newest": func(i int) int { return length/2 + i/2 },
			"after the first":    func(int) int { return 1 },
			"before the last":    func(i int) int { return length + i - 1 },
			"at the head":        func(int) int { return 0 },
			"at the tail":        func(i int) int { return length + i },
		} {
			l, total, most := newNamedList(names), 0, 0
			for i := range insertions {
				n := l.insert(at(i))
				total, most = total+n, max(most, n)
			}
			if l.check(t); total > 15*insertions || most > 2*insertions {
				t.Errorf("%s, %s: %d elements were renamed, up to %d at once", kind, place, total, most)
			}
		}
	}
}

func FuzzInsert(f *testing.F) {
	f.Add("80000000,80000001,ffffffffffffffffffffffff", uint64(1))
	f.Add(",!,0,00,a,a!,a0,x,\xff,\xff\xff", uint64(2))
	f.Add("", uint64(3))
	f.Fuzz(func(t *testing.T, names string, seed uint64) {
		l, random, at := newNamedList(strings.Split(names, ",")), rand.New(rand.NewPCG(seed, 0)), 0
		for range 200 {
			if random.IntN(40) == 0 {
				at = random.IntN(len(l.want) + 1)
			}
			l.insert(at)
			at += random.IntN(2)
		}
		l.check(t)
	})
}
