package forward

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/compress"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// withHead is the size of the largest piece of a body that is copied, to be sent in one write with
// the headers.
const withHead = 16 << 10

// filePiece is how much of a file the kernel sends before other goroutines get their turn.
const filePiece = 512 << 10

// Reply is a response with a known length that the proxy itself makes, such as a file. It gets
// the route's headers and compression as an instance's response does. Its methods BLOCK.
type Reply struct {
	x       *Exchange
	head    []byte
	left    int64             // bytes of the body that are still to come
	encoder *compress.Encoder // nil: the body is not compressed here
	keep    bool
	err     error // after which nothing more is sent
}

// Reset prepares r for the request of x. Begin and End have to follow.
func (r *Reply) Reset(x *Exchange) { *r = Reply{x: x, head: r.head[:0]} }

// Space returns an empty buffer for the argument of Begin.
func (r *Reply) Space() []byte { return r.head }

// Begin takes the status line and the headers. They are sent with the first piece of the body.
func (r *Reply) Begin(head []byte) {
	x, c := r.x, r.x.c
	r.head = head
	if r.err = x.Response.Parse(head, x.Request.Method); r.err != nil {
		x.End = accesslog.EndInvalid
		return
	}
	if x.Response.Framing == http1.Sized {
		r.left = x.Response.Length
	}
	if len(x.Config.Compress) > 0 {
		r.encoder = c.encoders.Begin(x.Request, &x.Response, x.Config.Compress)
	}
	r.keep = !x.Request.Close && x.HasReadRequest() && !c.Retiring.Load()
	c.Out = x.appendResponse(c.Out[:0], r.keep, r.encoder != nil)
	x.policy.AwaitBinding()
	x.status = x.Response.Status
	x.notes.heads += int64(len(c.Out))
}

// Write sends a piece of the body.
func (r *Reply) Write(p []byte) (int, error) {
	c := r.x.c
	r.left -= int64(len(p))
	switch {
	case r.encoder != nil:
		if piece := r.encoder.Next(p, false, r.left == 0); len(piece) > 0 {
			c.Out = http1.AppendChunk(c.Out, piece)
		}
		if r.left == 0 {
			c.Out = append(c.Out, "0\r\n\r\n"...)
		}
	case len(p) <= withHead && len(c.Out) > 0:
		c.Out = append(c.Out, p...)
	default:
		r.flush()
		r.send(p)
	}
	if r.flush(); r.err != nil {
		return 0, r.err
	}
	if r.left > 0 {
		c.bodies.Wait()
	}
	return len(p), nil
}

// ReadFrom sends the body. The kernel sends a part of a file by itself where it can.
func (r *Reply) ReadFrom(from io.Reader) (int64, error) {
	c := r.x.c
	if part, ok := from.(*io.LimitedReader); ok && r.encoder == nil {
		_, isFile := part.R.(*os.File)
		if tcp, isPlain := c.In.Conn.(*net.TCPConn); isFile && isPlain {
			return r.sendFile(tcp, part)
		}
	}
	space := bodySpace{c: c}
	defer space.release()
	if space.prepare(); space.buf == nil {
		space.buf = make([]byte, ClientBuffer)
	}
	return io.CopyBuffer(struct{ io.Writer }{r}, from, space.buf)
}

// sendFile continues for as long as the client receives something within Timeouts.Body.
func (r *Reply) sendFile(tcp *net.TCPConn, part *io.LimitedReader) (sent int64, _ error) {
	c, in := r.x.c, r.x.c.In
	early := writeMore(tcp, c.Out)
	in.AddSent(int64(early))
	c.Out = slices.Delete(c.Out, 0, early)
	for r.flush(); r.err == nil; {
		in.WriteWithin(time.Now(), r.x.Config.Timeouts.Body)
		rest := max(0, part.N-filePiece)
		part.N -= rest
		n, err := tcp.ReadFrom(part)
		isWhole := err == nil && part.N == 0
		part.N += rest
		in.AddSent(n)
		sent, r.left = sent+n, r.left-n
		// Without sendfile, a timeout loses the bytes that were read and not written.
		resumes := n > 0 && part.N == r.left && errors.Is(err, os.ErrDeadlineExceeded)
		if !resumes && (!isWhole || rest == 0) {
			r.check(err)
			break
		}
		c.bodies.Wait()
	}
	return sent, r.err
}

func (r *Reply) flush() {
	c := r.x.c
	r.send(c.Out)
	c.Out = c.Out[:0]
}

func (r *Reply) send(p []byte) {
	if in := r.x.c.In; r.err == nil && len(p) > 0 {
		in.WriteWithin(time.Now(), r.x.Config.Timeouts.Body)
		_, err := in.Write(p)
		r.check(err)
	}
}

// check records the result of a write to the client.
func (r *Reply) check(err error) {
	if r.err = err; err != nil {
		r.x.lostClient(err)
	}
}

// End completes the response, and reports whether the client connection can carry another request.
func (r *Reply) End() (keep bool) {
	if r.flush(); r.encoder != nil {
		r.encoder.Free()
		r.encoder = nil
	}
	if r.err == nil && r.left != 0 { // the client must not take a part for the whole
		r.err, r.x.End = io.ErrUnexpectedEOF, accesslog.EndFile
		r.x.c.closeFor(r.err)
	}
	return r.keep && r.err == nil
}
