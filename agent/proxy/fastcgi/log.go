package fastcgi

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"unicode"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// maxStderr is how much of the beginning of a request's error output is logged, and how much of its end.
const maxStderr = 2 << 10

// errorOutput keeps the beginning of a request's error output, and its end, where a fatal error stands.
type errorOutput struct {
	head, tail []byte
	logged     int  // bytes of head
	cut        bool // bytes between the two are missing
}

func (o *errorOutput) add(p []byte) {
	n := min(len(p), maxStderr-len(o.head))
	o.head, o.tail = append(o.head, p[:n]...), append(o.tail, p[n:]...)
	if excess := len(o.tail) - maxStderr; excess > 0 {
		o.tail, o.cut = o.tail[:copy(o.tail, o.tail[excess:])], true
	}
}

// take returns what has not been logged yet. The tail waits for the end of the response.
func (o *errorOutput) take(ended bool) string {
	head, tail, gap := o.head[o.logged:], o.tail, ""
	if o.cut || len(tail) > 0 && !ended { // a word in two pieces could not be masked
		head = bytes.TrimRightFunc(head, isInWord)
	}
	if o.logged += len(head); !ended {
		return string(head)
	}
	if o.cut {
		tail, gap = bytes.TrimLeftFunc(tail, isInWord), " ... "
	}
	o.logged, o.tail, o.cut = len(o.head), nil, false
	return string(head) + gap + string(tail)
}

func isInWord(r rune) bool { return !unicode.IsSpace(r) && r != '(' && r != '"' }

// report logs what went wrong on the server's side. By default PHP reports its errors nowhere else.
func (c *Conn) report() {
	r := &c.response.records
	// A record may break off within a credential.
	if continues := c.err == nil && r.kind() == typeStderr && (r.content > 0 || len(c.response.stderr.tail) > 0); !continues {
		if text := c.response.stderr.take(c.err != nil); text != "" {
			c.warn("script wrote to its error output", "text", text)
		}
	}
	if names := c.response.dropped; names != nil {
		c.response.dropped = nil
		c.warn("script sent invalid headers, which are dropped", "headers", strings.Join(names, ", "))
	}
	if bad, ok := errors.AsType[*http1.Error](c.err); ok {
		c.warn("FastCGI response is invalid", "error", bad.Error())
	}
}

// warn logs a script's text in one line, without the request's credentials.
func (c *Conn) warn(msg, key, text string) {
	var about subject
	if known := c.request.subject.Load(); known != nil {
		about = *known
	}
	quoted := strconv.Quote(strings.TrimSpace(mask(text, about.credentials)))
	c.log.Warn(msg, "instance", c.instance, "script", about.script, key, quoted[1:len(quoted)-1])
}

// subject is what the log needs to know of a request.
type subject struct {
	script      string
	credentials []byte
}

// Throttle returns a log for many connections. It takes 10 warnings a second, because a site may
// cause one with every request.
func Throttle(log hclog.Logger) hclog.Logger {
	return &throttled{Logger: log, lines: rate.NewLimiter(10, 100)}
}

type throttled struct {
	hclog.Logger
	lines   *rate.Limiter
	omitted atomic.Int64
}

func (t *throttled) Warn(msg string, pairs ...any) {
	if !t.lines.Allow() {
		t.omitted.Add(1)
		return
	}
	if n := t.omitted.Swap(0); n > 0 {
		pairs = append(pairs, "omitted", n)
	}
	t.Logger.Warn(msg, pairs...)
}
