package translate

import (
	"bytes"
	"testing"
)

// Data that is written in pieces is sent like data that is written at once.
func FuzzDechunker(f *testing.F) {
	f.Add([]byte("3\r\nabc\r\n0\r\n\r\n"), 1)
	f.Add([]byte("1;x=y\r\na\r\nA\r\n0123456789\r\n0\r\nX: y\r\n\r\n"), 7)
	f.Add([]byte("ffffffffffffffff\r\n"), 3)
	f.Fuzz(func(t *testing.T, in []byte, piece int) {
		read := func(piece int) (out, section []byte, ended bool, failed bool) {
			var d dechunker
			for rest := in; len(rest) > 0; {
				now := rest[:min(piece, len(rest))]
				for len(now) > 0 {
					data, n, done, err := d.next(now)
					if out = append(out, data...); err != nil || done {
						return out, d.section, done, err != nil
					}
					if n == 0 {
						t.Fatal("no progress")
					}
					now, rest = now[n:], rest[n:]
				}
			}
			return out, nil, false, false
		}
		a, as, aEnd, aBad := read(len(in) + 1)
		b, bs, bEnd, bBad := read(max(1, piece%64))
		if !bytes.Equal(a, b) || !bytes.Equal(as, bs) || aEnd != bEnd || aBad != bBad {
			t.Errorf("%q %q %v %v, in pieces %q %q %v %v", a, as, aEnd, aBad, b, bs, bEnd, bBad)
		}
	})
}
