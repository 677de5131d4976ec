package compress

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

const (
	encoderSize = 2 << 20 // each has up to 1.7 MiB
	window      = 128 << 10
	maxOutput   = 128 << 10 // that an unused encoder keeps
)

// Encoders are the encoders of one proxy. Unused ones are freed by the garbage collector.
type Encoders struct {
	Pacer *netloop.Pacer // nil: encoders do not wait for their turn

	running        atomic.Int32
	zstd, br, gzip sync.Pool
}

// Encoder compresses one body.
type Encoder struct {
	all  *Encoders
	pool *sync.Pool
	w    writer
	out  bytes.Buffer
	// stream means that the body has no known length, so that it may take long to end.
	stream bool
}

type writer interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

// get returns an encoder, or nil if too many are running.
func (a *Encoders) get(c route.Coding) *Encoder {
	if int(a.running.Add(1)) > membudget.Encoders.Count(encoderSize) {
		a.running.Add(-1)
		return nil
	}
	pool, create := &a.gzip, newGzip
	switch c {
	case route.Zstd:
		pool, create = &a.zstd, newZstd
	case route.Brotli:
		pool, create = &a.br, newBrotli
	}
	e, _ := pool.Get().(*Encoder)
	if e == nil {
		a.Pacer.Wait()
		e = &Encoder{all: a, pool: pool}
		e.w = create(&e.out)
	}
	return e
}

func newGzip(out io.Writer) writer {
	w, err := gzip.NewWriterLevel(out, 5)
	if err != nil {
		panic(err) // the level is invalid
	}
	return w
}

func newZstd(out io.Writer) writer {
	w, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true),
		zstd.WithWindowSize(window), zstd.WithEncoderLevel(zstd.SpeedDefault), zstd.WithEncoderCRC(false))
	if err != nil {
		panic(err) // an option is invalid
	}
	return w
}

func newBrotli(out io.Writer) writer {
	return brotli.NewWriterOptions(out, brotli.WriterOptions{Quality: 4, LGWin: 17}) // 2^17 is window
}

// Next compresses a piece of the body. drained means that no more of it has arrived yet. The
// result is valid until the next call, and may be empty. It BLOCKS until it is its turn.
func (e *Encoder) Next(piece []byte, drained, last bool) []byte {
	e.all.Pacer.Wait()
	e.out.Reset() // and writes to it cannot fail
	e.w.Write(piece)
	switch {
	case last:
		e.w.Close()
	case e.stream && drained && len(piece) > 0:
		e.w.Flush()
	}
	return e.out.Bytes()
}

// Free returns the encoder, also before the end of the body.
func (e *Encoder) Free() {
	if e.out.Reset(); e.out.Cap() > maxOutput {
		e.out = bytes.Buffer{}
	}
	e.w.Reset(&e.out)
	e.all.running.Add(-1)
	e.pool.Put(e)
}
