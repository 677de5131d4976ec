package wire

import (
	"bytes"
	"testing"
)

func FuzzParcel(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x03abcd"))
	f.Add([]byte("\x3f\xff\xff\xffabc"))
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		payload, err := readParcel(bytes.NewReader(b))
		if cap(payload) > 9<<20+2*len(b) || err == nil && !bytes.HasPrefix(b[4:], payload) {
			t.Errorf("%d bytes of memory for %.20q: %v", cap(payload), b, err)
		}
	})
}
