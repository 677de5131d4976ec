package merge

import (
	"fmt"
	"strings"
	"testing"
)

func TestValues(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ base, current, next, want string }{
		"different entries":        {`{"a":1,"b":1}`, `{"a":2,"b":1}`, `{"a":1,"b":2}`, `{"a":2,"b":2}`},
		"added on both sides":      {`{}`, `{"a":{"x":1}}`, `{"a":{"y":1.50}}`, `{"a":{"x":1,"y":1.50}}`},
		"removed by the later":     {`{"a":1,"b":1}`, `{"a":1,"b":2}`, `{"b":1}`, `{"b":2}`},
		"removed by the earlier":   {`{"a":1,"b":1}`, `{"b":1}`, `{"a":1,"b":2}`, `{"b":2}`},
		"nested":                   {`{"u":{"a":1,"l":[1]}}`, `{"u":{"a":2,"l":[1]}}`, `{"u":{"a":1,"l":[1,2]}}`, `{"u":{"a":2,"l":[1,2]}}`},
		"lists grow":               {`["a"]`, `["a","b"]`, `["a","c"]`, `["a","b","c"]`},
		"one is removed":           {`["a","b"]`, `["a","b","c"]`, `["b"]`, `["b","c"]`},
		"both remove":              {`[1,2,3]`, `[2,3]`, `[1,2]`, `[2]`},
		"one changes, one appends": {`[{"n":1}]`, `[{"n":9}]`, `[{"n":1},2]`, `[{"n":9},2]`},
		"keys keep their text":     {`{"\ud800<":1}`, `{"\ud800<":2}`, `{ "\ud800<" : 1, "b": 1}`, `{"\ud800<":2,"b":1}`},
		"emptied":                  {`user|i:1;`, ``, `user|i:1;seen|i:1;`, `seen|i:1;`},
		"Laravel":                  {`s:6:"a:0:{}";`, `s:16:"a:1:{s:1:"a";N;}";`, `s:16:"a:1:{s:1:"b";N;}";`, `s:26:"a:2:{s:1:"a";N;s:1:"b";N;}";`},
		"Laravel with JSON":        {`s:2:"[]";`, `s:7:"{"a":1}";`, `s:7:"{"b":1}";`, `s:13:"{"a":1,"b":1}";`},
		"PHP object": {
			`O:1:"T":2:{s:1:"a";N;s:1:"b";N;}`, `O:1:"T":2:{s:1:"a";i:1;s:1:"b";N;}`, `O:1:"T":2:{s:1:"a";N;s:1:"b";i:2;}`,
			`O:1:"T":2:{s:1:"a";i:1;s:1:"b";i:2;}`,
		},
		"PHP unset and append": {`a:2:{i:0;i:7;i:1;i:8;}`, `a:1:{i:1;i:8;}`, `a:3:{i:0;i:7;i:1;i:8;i:2;i:9;}`, `a:2:{i:1;i:8;i:2;i:9;}`},
		"PHP session": {
			`user|s:3:"ann";cart|a:0:{}`, `user|s:3:"ann";cart|a:1:{i:0;s:1:"x";}`, `user|s:3:"ann";cart|a:1:{i:0;s:1:"}";}n|i:1;`,
			`user|s:3:"ann";cart|a:2:{i:0;s:1:"x";i:1;s:1:"}";}n|i:1;`,
		},
		"PHP value": {
			`a:1:{s:1:"a";i:1;}`, `a:2:{s:1:"a";i:2;s:1:"b";N;}`, `a:2:{s:1:"a";i:1;s:1:"c";O:1:"T":1:{s:1:"p";d:0.5;}}`,
			`a:3:{s:1:"a";i:2;s:1:"b";N;s:1:"c";O:1:"T":1:{s:1:"p";d:0.5;}}`,
		},
	} {
		if got, lost := Values([]byte(c.base), []byte(c.current), []byte(c.next)); lost || string(got) != c.want {
			t.Errorf("%s: %s, %v, want %s", name, got, lost, c.want)
		}
	}
	for _, text := range []string{"", "x", `{"a":`, `a:1:{i:0;R:1;}`, `a|R:1;`, `a:99999999999:{`, `O:1:"T`, "\x00\x01"} {
		if got, lost := Values([]byte(text), []byte(text+"1"), []byte(text)); !lost || string(got) != text {
			t.Errorf("%q was merged to %q", text, got)
		}
	}
}

// A key that stands in a value many times does not repeat what another one has under it.
func TestValues_repeatedKeys(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 1000)
	for _, c := range []struct{ base, current, next string }{
		{`{}`, `{"a":1` + strings.Repeat(`,"a":1`, 1000) + `}`, `{"a":"` + long + `"}`},
		{`b|N;`, strings.Repeat(`a|N;`, 1000), `a|s:1000:"` + long + `";`},
	} {
		if got, lost := Values([]byte(c.base), []byte(c.current), []byte(c.next)); !lost || string(got) != c.next {
			t.Errorf("%d bytes, %v: %.50s", len(got), lost, got)
		}
	}
}

// Comparing large values would take seconds.
func TestValues_tooLarge(t *testing.T) {
	t.Parallel()
	large := []byte(`["` + strings.Repeat("x", MaxBytes) + `"]`)
	if _, lost := Values([]byte(`[]`), large, []byte(`[1]`)); !lost {
		t.Error("it was merged")
	}
}

// Many requests read a cart at the same time, and each adds something.
func TestValues_parallelAdditions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ base, add string }{
		{`{"cart":[]}`, `{"cart":["%d"]}`},
		{`cart|a:0:{}`, `cart|a:1:{i:0;i:%d;}`},
	} {
		base := []byte(c.base)
		current := base
		for i := range 8 {
			var lost bool
			if current, lost = Values(base, current, fmt.Appendf(nil, c.add, i)); lost {
				t.Fatalf("%s was not merged", current)
			}
		}
		for i := range 8 {
			if !strings.Contains(string(current), fmt.Sprint(i)) {
				t.Errorf("%d is missing in %s", i, current)
			}
		}
	}
}

// Where two changes cannot both be kept, the later value wins as it was written, and the loss is reported.
func TestValues_conflicts(t *testing.T) {
	t.Parallel()
	const tea = `[{"sku":"tea","n":1}]`
	deep := func(s string) string {
		return strings.Repeat(`{"a":`, mostLevels) + s + strings.Repeat("}", mostLevels)
	}
	for name, c := range map[string]struct{ base, current, next string }{
		"the same entry":        {`{"a":1}`, `{"a":2}`, `{"a":3}`},
		"changed, then removed": {`{"a":1}`, `{"a":2}`, `{}`},
		"removed, then changed": {`{"b":1,"a":1}`, `{"b":1}`, `{"b":1,"a":2}`},
		"a counter":             {`0`, `1`, `0`},
		"a PHP flag":            {`b:1;`, `b:0;`, `b:1;`},
		"nine sofas":            {tea, `[{"sku":"tea","n":9}]`, `[{"sku":"sofa","n":1}]`},
		"tea twice":             {tea, `[{"sku":"tea","n":2}]`, `[{"sku":"tea","n":3},{"sku":"cup","n":1}]`},
		"elements change":       {`[{"n":1},{"n":1}]`, `[{"n":2},{"n":1}]`, `[{"n":1},{"n":2}]`},
		"the same element":      {`[]`, `[1,2]`, `[1]`},
		"two logins":            {`{}`, `{"u":{"id":1,"admin":true}}`, `{"u":{"id":2}}`},
		"another class":         {`O:1:"T":0:{}`, `O:1:"T":1:{s:1:"a";N;}`, `O:1:"U":0:{}`},
		"PHP unset and shift":   {`a:2:{i:0;i:7;i:1;i:8;}`, `a:1:{i:1;i:8;}`, `a:2:{i:0;i:8;i:1;i:9;}`},
		"a PHP list with gaps":  {`a:1:{i:1;a:0:{}}`, `a:1:{i:1;a:1:{s:1:"a";N;}}`, `a:1:{i:1;a:1:{s:1:"b";N;}}`},
		"too deep":              {deep(`{}`), deep(`{"x":1}`), deep(`{"y":1}`)},
	} {
		if got, lost := Values([]byte(c.base), []byte(c.current), []byte(c.next)); !lost || string(got) != c.next {
			t.Errorf("%s: %s, lost: %v", name, got, lost)
		}
	}
}

func TestDeleted(t *testing.T) {
	t.Parallel()
	const cookie = `{"cookie":{"originalMaxAge":null}`
	for _, c := range []struct {
		base, next, want string
		lost             bool
	}{
		{`{"user":"ann"}`, `{"user":"ann","seen":1}`, `{"seen":1}`, false},
		{`{"user":"ann"}`, `{"user":"ann"}`, ``, false},
		{`{"user":"ann","seen":1}`, `{"user":"ann","seen":2}`, `{"seen":2}`, true},
		{`{"user":{"id":1}}`, `{"user":{"id":1,"seen":1}}`, ``, true},
		{cookie + `,"user":1}`, cookie + `,"user":1,"seen":1}`, cookie + `,"seen":1}`, false},
		{cookie + `,"user":1}`, cookie + `,"user":1}`, ``, false},
		{`user|i:1;`, `user|i:1;seen|i:1;`, `seen|i:1;`, false},
		{`[1]`, `[1,2]`, `[2]`, false},
		{`1`, `1`, `1`, true},
	} {
		if got, lost := Deleted([]byte(c.base), []byte(c.next)); string(got) != c.want || lost != c.lost {
			t.Errorf("%+v: %s, lost: %v", c, got, lost)
		}
	}
}

// What is merged has the format of its parts, and a side that has changed nothing does not count.
func FuzzValues(f *testing.F) {
	f.Add(`{"a":[1]}`, `{"a":[1,2]}`, `{"a":[{"b":null}]}`)
	f.Add(`a|a:1:{i:0;i:1;}`, `a|a:0:{}`, `a|N;b|s:2:"||";`)
	f.Add(`a:1:{i:0;O:1:"T":0:{}}`, `N;`, `b:1;`)
	f.Add(`s:6:"a:0:{}";`, `s:12:"a:1:{i:1;N;}";`, `s:12:"a:1:{i:0;N;}";`)
	f.Fuzz(func(t *testing.T, a, b, c string) {
		base, current, next := []byte(a), []byte(b), []byte(c)
		merged, _ := Values(base, current, next)
		if kept, _ := Deleted(base, next); len(kept) > len(next) {
			t.Errorf("%q became %q after %q was deleted", c, kept, a)
		}
		format, _ := formatOf(base, current, next)
		if format == nil {
			if string(merged) != c {
				t.Errorf("%q became %q although it has no known format", c, merged)
			}
			return
		}
		if Equal(current, next) != Equal(next, current) {
			t.Errorf("the comparison of %q and %q depends on their order", b, c)
		}
		if !format.isValid(merged) {
			t.Errorf("%q, %q and %q were merged to %q, which is damaged", a, b, c, merged)
		}
		if m, _ := Values(base, base, next); string(m) != c {
			t.Errorf("%q became %q although nobody else has changed the value", c, m)
		}
		if m, _ := Values(base, current, base); string(m) != b {
			t.Errorf("%q became %q although nothing was changed", b, m)
		}
	})
}
