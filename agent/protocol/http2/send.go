package http2

import (
	"encoding/binary"
	"errors"
	"runtime"
	"time"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
)

const (
	outLimit = 64 << 10  // with more bytes in the queue, bodies and heads wait
	outMax   = 512 << 10 // with more, the peer requests too much without reading
)

func flagEnd(end bool) http2.Flags {
	if end {
		return http2.FlagDataEndStream
	}
	return 0
}

func appendFrame(dst []byte, length int, t http2.FrameType, flags http2.Flags, id uint32) []byte {
	dst = append(dst, byte(length>>16), byte(length>>8), byte(length), byte(t), byte(flags))
	return binary.BigEndian.AppendUint32(dst, id)
}

func (m *mux) settingsLocked(list ...http2.Setting) {
	m.out = appendFrame(m.out, 6*len(list), http2.FrameSettings, 0, 0)
	for _, s := range list {
		m.out = binary.BigEndian.AppendUint16(m.out, uint16(s.ID))
		m.out = binary.BigEndian.AppendUint32(m.out, s.Val)
	}
}

func (m *mux) windowLocked(id uint32, n int64) {
	m.out = binary.BigEndian.AppendUint32(appendFrame(m.out, 4, http2.FrameWindowUpdate, 0, id), uint32(n))
}

func (m *mux) rstLocked(id uint32, code http2.ErrCode) {
	if len(m.resets) == maxResets {
		m.resets = append(m.resets[:0], m.resets[maxResets/2:]...)
	}
	m.resets = append(m.resets, id)
	m.out = binary.BigEndian.AppendUint32(appendFrame(m.out, 4, http2.FrameRSTStream, 0, id), uint32(code))
}

func (m *mux) goAwayLocked(code http2.ErrCode) {
	last := m.lastID
	if _, client := m.role.(*Client); client {
		last = 0 // instances open no streams
	}
	m.out = binary.BigEndian.AppendUint32(appendFrame(m.out, 8, http2.FrameGoAway, 0, 0), last)
	m.out = binary.BigEndian.AppendUint32(m.out, uint32(code))
}

func (m *mux) pingLocked(ack bool, data [8]byte) {
	var flags http2.Flags
	if ack {
		flags = http2.FlagPingAck
	}
	m.out = append(appendFrame(m.out, 8, http2.FramePing, flags, 0), data[:]...)
}

// WriteField implements translate.Fields: it adds a field to the header section that is
// being encoded.
func (m *mux) WriteField(name, value []byte) { m.enc.write(name, value) }

// headersLocked sends the header section that was encoded.
func (m *mux) headersLocked(id uint32, end bool) {
	block := m.enc.section
	t, flags := http2.FrameHeaders, http2.Flags(0)
	if end {
		flags = http2.FlagHeadersEndStream
	}
	for {
		n := min(len(block), m.frameSize)
		if n == len(block) {
			flags |= http2.FlagHeadersEndHeaders
		}
		m.out = append(appendFrame(m.out, n, t, flags, id), block[:n]...)
		if block = block[n:]; len(block) == 0 {
			break
		}
		t, flags = http2.FrameContinuation, 0
	}
	m.enc.section = m.enc.section[:0]
}

// resetLocked resets a stream.
func (m *mux) resetLocked(s *stream, code http2.ErrCode, err error) {
	m.rstLocked(s.id, code)
	s.failLocked(err)
	m.removeLocked(s)
}

// gatherLocked lets the goroutines of other streams run that can, so that what they send
// leaves in the same write. It releases the lock meanwhile.
func (m *mux) gatherLocked() {
	if m.writing || len(m.out) == 0 || len(m.streams) == 0 {
		return
	}
	m.writing = true
	m.mu.Unlock()
	runtime.Gosched()
	m.mu.Lock()
	m.writing = false
}

// flushLocked writes the queue, unless another goroutine does. It releases the lock while
// it writes.
func (m *mux) flushLocked() {
	if m.writing {
		return
	}
	defer contain.Panic(contain.HTTP2, func() { m.failLocked(contain.ErrPanic) })
	m.writing = true
	for len(m.out) > 0 && m.err == nil {
		buf, within := m.out, m.limit.write
		if m.urgent {
			within = m.limit.linger
		}
		m.out = m.spare[:0]
		m.spare = nil
		n, err := m.writeLocked(buf, within)
		if errors.Is(err, netloop.ErrAgain) {
			m.keepRestLocked(buf[n:], within)
			return // still writing
		}
		if cap(buf) <= 2*outLimit {
			m.spare = buf[:0]
		}
		if err != nil {
			m.failLocked(err)
		}
		m.wakeLocked()
	}
	m.writing = false
	if m.state >= drained {
		m.closeWriteLocked()
	}
}

// writeLocked writes to the connection. It releases the lock meanwhile.
func (m *mux) writeLocked(b []byte, within time.Duration) (int, error) {
	m.mu.Unlock()
	defer m.mu.Lock()
	m.nc.SetWriteDeadline(time.Now().Add(within))
	return m.nc.Write(b)
}

// flushLaterLocked writes the queue in a new goroutine: a reader must not wait for a peer
// that waits for the reader.
func (m *mux) flushLaterLocked() {
	if m.writing || len(m.out) == 0 || m.err != nil {
		return
	}
	if m.loop != nil {
		m.wakeLoopLocked()
		return
	}
	m.writing = true
	m.wg.Go(func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.writing = false
		m.flushLocked()
	})
}
