package dispatch

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// maxLoopHead limits a request's head in a loop. Larger ones are for net/http.
const maxLoopHead = 8 << 10

var (
	heads   = sync.Pool{New: func() any { return new(http1.Request) }}
	buffers = sync.Pool{New: func() any { return new([]byte) }}
)

// maxPooled is the size of the largest buffer that is kept for other responses.
const maxPooled = 64 << 10

// handle starts the first request of those received.
func (c *Conn) handle() outcome {
	received := c.buf[c.r:c.w]
	end, ok := headEnd(received)
	switch {
	case !ok, end == 0 && len(received) > maxLoopHead, end > maxLoopHead:
		return handToHTTP
	case end == 0:
		return awaitLoop
	}
	head := heads.Get().(*http1.Request)
	defer heads.Put(head)
	if head.Parse(received[:end]) != nil || !isPlain(head, received) || head.Length > int64(c.d.o.Operations.MaxBody()) {
		return handToHTTP
	}
	size := end
	if head.Framing == http1.Sized {
		size += int(head.Length)
	}
	if size > len(received) {
		return awaitLoop
	}
	c.r += size
	if c.r < c.w {
		c.since.Store(c.d.second.Load())
	}
	c.headOnly = string(head.Method) == http.MethodHead
	c.done.Store(0)
	c.responded.Store(false)
	if !c.start(head, received[end:size]) {
		c.responded.Store(true)
		c.r -= size
		return handToHTTP
	}
	if c.d.aborted.Load() { // the dispatcher may have passed by before this request began
		c.Abort()
	}
	if c.done.Add(1) < 2 {
		return awaitResponse
	}
	return nextStep
}

// start starts an operation. One that panics counts as started: it may have changed a session, so
// net/http must not run it again.
func (c *Conn) start(head *http1.Request, body []byte) (started bool) {
	defer contain.Panic(contain.API, func() {
		started = true
		c.Abort()
	})
	return c.d.o.Operations.Start(c, head, body)
}

// headEnd returns where the first head ends, or 0 if it has not arrived completely. It
// reports false for lines that only net/http reads.
func headEnd(b []byte) (end int, ok bool) {
	for line := 0; ; {
		nl := bytes.IndexByte(b[line:], '\n')
		switch {
		case nl < 0:
			return 0, true
		case nl == 0, b[line+nl-1] != '\r', nl == 1 && line == 0:
			return 0, false
		case nl == 1:
			return line + 2, true
		}
		line += nl + 1
	}
}

// isPlain reports whether a request has a complete body of known length and leaves the
// connection open, and whether net/http would read its target and fields in the same way.
func isPlain(h *http1.Request, text []byte) bool {
	line := text[:bytes.IndexByte(text, '\r')]
	if !bytes.HasSuffix(line, []byte(" HTTP/1.1")) || line[len(h.Method)+1] != '/' ||
		h.Close || h.UpgradeAsk || h.Framing == http1.Chunked || !isPlainPath(h.Path) {
		return false
	}
	lengths := 0
	for i := range h.Fields.Fields {
		switch h.Fields.Fields[i].Known {
		case http1.Expect, http1.Upgrade, http1.TransferEncoding:
			return false
		case http1.ContentLength:
			lengths++
		}
	}
	return lengths <= 1
}

// isPlainPath reports whether a path contains only characters that need no escape, and
// correct escapes.
func isPlainPath(path []byte) bool {
	for i := 0; i < len(path); i++ {
		switch b := path[i]; {
		case 'a' <= b && b <= 'z', 'A' <= b && b <= 'Z', '0' <= b && b <= '9', strings.IndexByte("/-_.~:@!$&'()*+,;=", b) >= 0:
		case b == '%' && i+2 < len(path) && isHex(path[i+1]) && isHex(path[i+2]):
			i += 2
		default:
			return false
		}
	}
	return true
}

func isHex(b byte) bool {
	return '0' <= b && b <= '9' || 'a' <= b && b <= 'f' || 'A' <= b && b <= 'F'
}

// Reply sends the response to the present request. Fields are header lines, each with its
// end. If Operations.Start has returned, the connection goes on in the caller's goroutine.
func (c *Conn) Reply(status int, fields, body []byte) {
	if !c.responded.CompareAndSwap(false, true) {
		return // the connection was aborted
	}
	defer c.join()
	defer contain.Panic(contain.API, func() { c.closeNext = true })
	c.closeNext = c.d.stopping.Load()
	buf := buffers.Get().(*[]byte)
	b := append((*buf)[:0], "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(status), 10)
	b = append(append(b, ' '), http.StatusText(status)...)
	b = append(append(b, "\r\n"...), fields...)
	if status != http.StatusNotModified {
		b = strconv.AppendInt(append(b, "Content-Length: "...), int64(len(body)), 10)
		b = append(b, "\r\n"...)
	}
	if c.closeNext {
		b = append(b, "Connection: close\r\n"...)
	}
	b = append(append(b, "Date: "...), c.d.dates.At(time.Now())...)
	b = append(b, "\r\n\r\n"...)
	if !c.headOnly {
		b = append(b, body...)
	}
	if c.nc != nil {
		c.remainder = bytes.Clone(b) // for the connection's goroutine
	} else {
		c.send(b)
	}
	if cap(b) <= maxPooled {
		*buf = b
		buffers.Put(buf)
	}
}

// Abort ends the connection if its present request was not answered.
func (c *Conn) Abort() {
	if c.responded.CompareAndSwap(false, true) {
		c.closeNext = true
		c.join()
	}
}

// join has the connection go on once both Operations.Start and the response are done.
func (c *Conn) join() {
	if c.done.Add(1) < 2 {
		return
	}
	if c.nc != nil {
		c.wake <- struct{}{}
	} else {
		c.resume()
	}
}
