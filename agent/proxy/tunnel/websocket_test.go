package tunnel

import (
	"bytes"
	"encoding/binary"
	"testing"
)

// However a frame is split, it ends where its length says.
func FuzzFrames(f *testing.F) {
	for _, size := range []int{0, 1, 125, 126, 127, 65535, 65536} {
		for cut := range uint(12) {
			f.Add(bytes.Repeat([]byte{0x88}, size), cut)
		}
	}
	f.Fuzz(func(t *testing.T, payload []byte, cut uint) {
		frame := []byte{0x82, byte(len(payload))}
		if len(payload) > 65535 {
			frame = binary.BigEndian.AppendUint64([]byte{0x82, 127}, uint64(len(payload)))
		} else if len(payload) > 125 {
			frame = binary.BigEndian.AppendUint16([]byte{0x82, 126}, uint16(len(payload)))
		}
		frame = append(frame, payload...)
		stream, at := bytes.Repeat(frame, 3), len(frame)+1+int(cut%uint(len(frame)))
		var s frames
		if n := len(s.skip(stream[:at], false)) + len(s.skip(stream[at:], true)); n != 2*len(frame) || !s.atBoundary() || s.closed {
			t.Errorf("%d bytes of two frames of %d pass: %+v", n, len(frame), s)
		}
		if len(s.skip(payload, false)) != len(payload) {
			t.Error("bytes that are no frames do not pass")
		}
	})
}
