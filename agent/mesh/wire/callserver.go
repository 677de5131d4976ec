package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/internal/contain"
)

// callServer serves the calls of one connection.
type callServer struct {
	t    *Transport
	from Hello
	out  *outbox
	wg   sync.WaitGroup // the handlers

	mu      sync.Mutex // guards running
	running map[uint64]context.CancelFunc
}

// serveCalls serves calls until the connection ends, and returns when the last
// handler has.
func (t *Transport) serveCalls(ctx context.Context, conn *sealedConn, from Hello) error {
	ctx, cancel := context.WithCancel(ctx)
	s := &callServer{t: t, from: from, out: newOutbox(t.opts.QueueBytes), running: map[uint64]context.CancelFunc{}}
	var stop atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		if err := newWriter(conn, t.opts.WriteTimeout).run(s.out, &stop); err != nil {
			conn.Close() // so that reading ends too
		}
	})
	err := newFrameReader(conn, t.opts.MaxFrame).each(func(kind byte, payload []byte) error {
		return s.take(ctx, kind, payload)
	})
	cancel()
	conn.Close()
	stop.Store(true)
	s.out.signal()
	writer.Wait()
	s.wg.Wait()
	return err
}

func (s *callServer) take(ctx context.Context, kind byte, payload []byte) error {
	switch kind {
	case kindPing:
		return s.out.push(kindPing, nil, nil, true)
	case kindCancel:
		id, err := parseID(payload)
		if err != nil {
			return err
		}
		s.mu.Lock()
		if cancel := s.running[id]; cancel != nil {
			cancel()
		}
		s.mu.Unlock()
		return nil
	case kindRequest:
		r, err := parseRequest(payload)
		if err != nil {
			return err
		}
		return s.start(ctx, r)
	}
	return fmt.Errorf("kind %d on the call lane: %w", kind, errBadFrame)
}

func (s *callServer) start(ctx context.Context, r request) error {
	h := s.t.callHandlers[r.method]
	if h == nil {
		return s.respond(r.id, nil, &CodedError{Code: CodeUnknownMethod,
			Message: fmt.Sprintf("no method %d in this version", r.method)})
	}
	var cancel context.CancelFunc
	if r.left > 0 {
		ctx, cancel = context.WithTimeout(ctx, r.left)
	} else {
		ctx, cancel = context.WithCancel(ctx)
	}
	s.mu.Lock()
	busy, twice := len(s.running) >= s.t.opts.MaxCalls, s.running[r.id] != nil
	if !busy && !twice {
		s.running[r.id] = cancel
	}
	s.mu.Unlock()
	if twice {
		cancel()
		return fmt.Errorf("call id used twice: %w", errBadFrame)
	}
	if busy {
		cancel()
		return s.respond(r.id, nil, &CodedError{Code: CodeOverloaded, Message: "too many calls at once"})
	}
	body := bytes.Clone(r.body)
	s.wg.Go(func() {
		got, err := contain.Call(contain.Cluster, func() ([]byte, error) { return h(ctx, s.from, body) })
		s.mu.Lock()
		delete(s.running, r.id)
		s.mu.Unlock()
		cancel()
		if err := s.respond(r.id, got, err); err != nil {
			s.t.log.Debug("response dropped", "member", s.from.ID, "error", err)
		}
	})
	return nil
}

// respond queues the outcome of a call.
func (s *callServer) respond(id uint64, body []byte, err error) error {
	code := ""
	if err == nil && 1+9+len(body) > s.t.opts.MaxFrame {
		err = &CodedError{Code: CodeTooLarge, Message: ErrTooLarge.Error()}
	}
	if err != nil {
		var coded *CodedError
		switch {
		case errors.As(err, &coded) && coded.Code != "":
			code, body = coded.Code, []byte(coded.Message)
		case errors.Is(err, context.DeadlineExceeded):
			code, body = CodeDeadline, []byte(err.Error())
		default:
			code, body = CodeInternal, []byte(err.Error())
		}
	}
	var head [9 + 255]byte
	push := s.out.pushTogether(kindResponse, appendResponseHead(head[:0], id, code), body)
	if errors.Is(push, ErrFull) && len(body) > 1024 {
		// Large responses wait for a slow reader: the caller gets an error instead.
		return s.respond(id, nil, &CodedError{Code: CodeOverloaded, Message: "responses wait to be read"})
	}
	return push
}
