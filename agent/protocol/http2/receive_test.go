package http2

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"net/http/httputil"
	"strconv"
	"testing"
	"time"
)

// uploads is a server whose client and readers the test plays in turn.
type uploads struct {
	*Server
	t *testing.T
}

func newUploads(t *testing.T) uploads {
	s := NewServer(nil, ServerOptions{Head: 1 << 10, Streams: 100, Idle: time.Minute, Loop: idleLoop{}, Serve: func(net.Conn) {}})
	return uploads{s, t}
}

// open begins a POST with more encoded fields, and reads its headers.
func (u uploads) open(id uint32, fields string) *stream {
	u.m.locked(func() {
		u.m.block.begin(id, false)
		if err := u.m.fragment([]byte("\x83\x86\x84\x01\x01x"+fields), true); err != nil {
			u.t.Fatal(err)
		}
	})
	s := u.m.streams[id]
	u.read(s, len(s.p.in))
	return s
}

// send sends as much of a body as the window allows, and returns the rest.
func (u uploads) send(s *stream, body []byte, frame func() int) []byte {
	for len(body) > 0 && s.receiveWindow > 0 {
		n := min(frame(), len(body), int(s.receiveWindow))
		if err := s.dataLocked(body[:n], int64(n), n == len(body)); err != nil {
			u.t.Fatal(err)
		}
		body = body[n:]
	}
	return body
}

func (u uploads) read(s *stream, n int) []byte {
	b := make([]byte, n)
	n, err := s.p.Read(b)
	if err != nil {
		u.t.Fatal(err)
	}
	return b[:n]
}

func TestUpload_slowReaderNeedsLittleMemory(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	body := make([]byte, 2<<20)
	for i := range body {
		body[i] = byte(random.Uint32())
	}
	for name, frame := range map[string]func() int{
		"1 byte": func() int { return 1 }, "16,000 bytes": func() int { return 16000 }, "mixed": func() int { return 1 << random.IntN(12) },
	} {
		for _, length := range []string{"", "\x0f\x0d\x07" + strconv.Itoa(len(body))} {
			u := newUploads(t)
			s := u.open(1, length)
			var got bytes.Buffer
			for rest := u.send(s, body, frame); len(s.p.in) > 0; rest = u.send(s, rest, frame) {
				if size := cap(s.p.in); size > 3*serverStream {
					t.Fatalf("frames of %s: a buffer of %d bytes for a window of %d", name, size, serverStream)
				}
				got.Write(u.read(s, 8000))
			}
			r := io.Reader(&got)
			if length == "" {
				r = httputil.NewChunkedReader(r)
			}
			if all, err := io.ReadAll(r); err != nil || !bytes.Equal(all, body) {
				t.Errorf("frames of %s: the body differs: %d of %d bytes, %v", name, len(all), len(body), err)
			}
		}
	}
}

func TestUpload_stalledStreamsKeepLittleMemory(t *testing.T) {
	t.Parallel()
	u, body, total := newUploads(t), make([]byte, 2*serverStream), 0
	for n := range uint32(100) {
		s := u.open(2*n+1, "")
		u.send(s, body, func() int { return maxFrame })
		u.read(s, serverStream)
		total += cap(s.p.in)
	}
	if total > 2*serverAll {
		t.Errorf("buffers of %d bytes for a window of %d", total, serverAll)
	}
}

func TestUpload_keepsItsBufferBetweenWindows(t *testing.T) {
	t.Parallel()
	u := newUploads(t)
	s := u.open(1, "")
	s.p.Poll(func(bool) {})
	u.send(s, make([]byte, 2*serverStream), func() int { return maxFrame })
	if _, err := io.Copy(io.Discard, s.p); !paused(err) || cap(s.p.in) < serverStream {
		t.Errorf("a buffer of %d bytes after %v", cap(s.p.in), err)
	}
}
