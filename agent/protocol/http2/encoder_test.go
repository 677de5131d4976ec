package http2

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2/hpack"
)

// FuzzEncoder compares what another decoder reads with what was encoded. Each line of a
// section is a field, and "=" changes the size of the table.
func FuzzEncoder(f *testing.F) {
	f.Add(":status: 200\nvia: 2 rondel\nx: 1\ncookie: a\n\n:status: 201\nvia: 2 rondel\nx: 2\n=\nvia: 2 rondel\nx: 2", uint16(0))
	f.Add(strings.Repeat("a: b\nvia: "+strings.Repeat("x", 2000)+"\n\nc: d\nvia: "+strings.Repeat("y", 2000)+"\n\n", 3), uint16(100))
	f.Fuzz(func(t *testing.T, text string, size uint16) {
		text = strings.ReplaceAll(text, "\x00", "") // no field contains it
		e := encoder{max: maxTable}
		var got, want []string
		d := hpack.NewDecoder(maxTable, func(f hpack.HeaderField) {
			got = append(got, f.Name, f.Value)
			if f.Name[0] != ':' && isNeverIndexed([]byte(f.Name)) && !f.Sensitive {
				t.Errorf("%s is in the table", f.Name)
			}
		})
		for section := range strings.SplitSeq(text, "\n\n") {
			e.section, got, want = e.section[:0], got[:0], want[:0]
			for line := range strings.SplitSeq(section, "\n") {
				name, value, _ := strings.Cut(line, ": ")
				switch {
				case name == "=" && len(want) == 0:
					e.resize(min(int(size), maxTable))
				case name != "":
					want = append(want, name, value)
					e.write([]byte(name), []byte(value))
				}
			}
			if _, err := d.Write(e.section); err != nil {
				t.Fatal(err)
			}
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%q instead of %q", got, want)
			}
		}
	})
}
