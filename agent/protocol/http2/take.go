package http2

import (
	"slices"
	"time"

	"golang.org/x/net/http2"
)

// handleLocked handles a frame. A StreamError is about one stream only.
func (m *mux) handleLocked(f http2.Frame) error {
	id := f.Header().StreamID
	switch f := f.(type) {
	case *http2.HeadersFrame:
		m.block.begin(id, f.StreamEnded())
		if f.HasPriority() && f.Priority.StreamDep == id {
			m.block.Err = errDepends
		}
		return m.fragment(f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.ContinuationFrame:
		return m.fragment(f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.DataFrame:
		return m.dataLocked(f)
	case *http2.WindowUpdateFrame:
		return m.onWindowLocked(id, int64(f.Increment))
	case *http2.RSTStreamFrame:
		return m.onResetLocked(id, f.ErrCode)
	case *http2.SettingsFrame:
		if f.IsAck() {
			return nil
		}
		if err := m.applyLocked(f); err != nil {
			return err
		}
		m.out = appendFrame(m.out, 0, http2.FrameSettings, http2.FlagSettingsAck, 0)
		if err := m.budget.spend(frameCost * float64(f.NumSettings())); err != nil { // each may change all streams
			return err
		}
		return m.controlLocked()
	case *http2.PingFrame:
		if f.IsAck() {
			return nil
		}
		m.pingLocked(true, f.Data)
		return m.controlLocked()
	case *http2.GoAwayFrame:
		m.role.onGoAway(m, f.LastStreamID)
		return nil
	case *http2.PushPromiseFrame:
		return http2.ConnectionError(http2.ErrCodeProtocol)
	case *http2.PriorityFrame:
		if f.StreamDep == id { // an idle stream cannot be reset
			return http2.ConnectionError(http2.ErrCodeProtocol)
		}
	}
	return m.controlLocked() // priorities and unknown frames
}

// controlLocked counts a frame outside of requests.
func (m *mux) controlLocked() error {
	if len(m.out) > outMax {
		return http2.ConnectionError(http2.ErrCodeEnhanceYourCalm)
	}
	return m.budget.spend(frameCost)
}

func (m *mux) fragment(b []byte, last bool) error {
	if err := m.block.add(b, last); err != nil {
		return err
	}
	if !last {
		return nil
	}
	return m.role.onHeaders(m, &m.block)
}

func (m *mux) dataLocked(f *http2.DataFrame) error {
	size := int64(f.Length)
	if m.receiveWindow -= size; m.receiveWindow < 0 {
		return http2.ConnectionError(http2.ErrCodeFlowControl)
	}
	s := m.streams[f.StreamID]
	if s == nil {
		m.consumeLocked(size)
		return m.lateLocked(f.StreamID, http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeStreamClosed})
	}
	if err := s.dataLocked(f.Data(), size, f.StreamEnded()); err != nil {
		return err
	}
	if len(f.Data()) == 0 && !f.StreamEnded() {
		return m.controlLocked()
	}
	return nil
}

// idleLocked reports whether a stream was never opened. After a GOAWAY the peer may have
// opened streams that were ignored.
func (m *mux) idleLocked(id uint32) bool { return id%2 == 0 || id > m.lastID && m.state == open }

// lateLocked handles a part of a message on a stream that has ended. It returns closed
// unless the peer could not know the end yet.
func (m *mux) lateLocked(id uint32, closed error) error {
	switch {
	case m.idleLocked(id):
		return http2.ConnectionError(http2.ErrCodeProtocol)
	case id > m.lastID, slices.Contains(m.resets, id):
		return m.controlLocked()
	}
	return closed
}

func (m *mux) onWindowLocked(id uint32, n int64) error {
	if id == 0 {
		if m.sendWindow += n; m.sendWindow > maxWindow {
			return http2.ConnectionError(http2.ErrCodeFlowControl)
		}
		m.lastUse = time.Now() // the peer may still receive responses of streams that have ended
		m.wakeLocked()
		return nil
	}
	s := m.streams[id]
	if s == nil {
		if m.idleLocked(id) {
			return http2.ConnectionError(http2.ErrCodeProtocol)
		}
		return nil
	}
	if s.sendWindow += n; s.sendWindow > maxWindow {
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeFlowControl}
	}
	s.p.wakeLocked(&s.p.wr)
	return nil
}

func (m *mux) onResetLocked(id uint32, code http2.ErrCode) error {
	s := m.streams[id]
	if s == nil {
		if m.idleLocked(id) {
			return http2.ConnectionError(http2.ErrCodeProtocol)
		}
		return m.controlLocked()
	}
	var err error = &ResetError{Code: code}
	if code == http2.ErrCodeRefusedStream && !s.hasHead && s.interim == 0 {
		err = ErrUnprocessed
	}
	s.failLocked(err)
	m.removeLocked(s)
	return m.budget.spend(resetCost)
}

// applyLocked applies the peer's settings.
func (m *mux) applyLocked(f *http2.SettingsFrame) error {
	return f.ForeachSetting(func(s http2.Setting) error {
		if err := s.Valid(); err != nil {
			return err
		}
		switch s.ID {
		case http2.SettingInitialWindowSize:
			more := int64(s.Val) - m.streamWindow
			m.streamWindow = int64(s.Val)
			for _, s := range m.streams {
				if s.sendWindow += more; s.sendWindow > maxWindow {
					return http2.ConnectionError(http2.ErrCodeFlowControl)
				}
				s.p.wakeLocked(&s.p.wr)
			}
		case http2.SettingMaxFrameSize:
			m.frameSize = min(int(s.Val), maxFrame)
		case http2.SettingMaxConcurrentStreams:
			m.maxStreams = int(min(s.Val, 1<<20))
		case http2.SettingHeaderTableSize:
			m.enc.resize(int(min(s.Val, maxTable)))
		}
		return nil
	})
}
