package fastcgi

import (
	"bytes"
	"io"
	"net/http"
	"strconv"

	"golang.org/x/net/http/httpguts"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

const (
	// maxResponseHead is the highest value of proxy.limits.response_head, which the proxy applies.
	maxResponseHead = 16 << 20

	maxDropped     = 4  // invalid header lines of a response that the log names
	maxDroppedName = 64 // bytes of each
)

var (
	errStatus   = &http1.Error{Reason: "the script's Status is not between 200 and 999"}
	errHeadless = &http1.Error{Reason: "the script's output ends before its headers do"}

	errDeclined = &rejection{status: http.StatusServiceUnavailable, text: "the FastCGI server has declined the request"}
)

// decoder turns the records of a CGI response (RFC 3875, section 6) into HTTP/1.1. Whoever reads
// that checks the headers, and knows whether the response has a body.
type decoder struct {
	records recordReader
	partial []byte // what has arrived, while the headers are incomplete
	line    int    // where the last line of partial begins
	inBody  bool
	chunked bool
	end     [endLen]byte
	stderr  errorOutput
	dropped []string // the names in the first header lines that were invalid
}

// decode appends what the next bytes stand for. It returns io.EOF at the end of the response.
func (d *decoder) decode(dst, p []byte) (_ []byte, err error) {
	for len(p) > 0 && err == nil {
		var content []byte
		content, p, err = d.records.next(p)
		switch kind := d.records.kind(); {
		case len(content) == 0:
		case kind == typeStderr:
			d.stderr.add(content)
		case kind == typeEnd:
			left := d.records.content
			if copy(d.end[endLen-left-len(content):], content); left == 0 {
				return d.finish(dst)
			}
		case d.inBody:
			dst = d.appendBody(dst, content)
		default:
			dst, err = d.gatherHead(dst, content)
		}
	}
	return dst, err
}

// finish ends the response. A server that is overloaded says so in the protocol status.
func (d *decoder) finish(dst []byte) ([]byte, error) {
	switch declined := d.end[4] != 0; {
	case declined && d.inBody:
		return dst, io.ErrUnexpectedEOF
	case declined:
		dst = errDeclined.append(dst)
	case !d.inBody:
		return dst, errHeadless
	case d.chunked:
		dst = append(dst, "0\r\n\r\n"...)
	}
	return dst, io.EOF
}

func (d *decoder) appendBody(dst, p []byte) []byte {
	if d.chunked && len(p) > 0 {
		return http1.AppendChunk(dst, p)
	}
	return append(dst, p...)
}

// gatherHead appends the headers and what follows them, once they are complete.
func (d *decoder) gatherHead(dst, p []byte) ([]byte, error) {
	searched := len(d.partial)
	if searched > 0 {
		d.partial = append(d.partial, p...)
		p = d.partial
	}
	for {
		n := bytes.IndexByte(p[searched:], '\n')
		if n < 0 {
			break
		}
		if searched += n + 1; len(trimLine(p[d.line:searched])) == 0 {
			out, err := d.appendHead(dst, p[:d.line])
			if err != nil {
				return dst, err
			}
			d.partial, d.inBody = nil, true
			return d.appendBody(out, p[searched:]), nil
		}
		d.line = searched
	}
	if len(p) > maxResponseHead {
		return dst, http1.ErrHeadSize
	}
	if d.partial == nil {
		d.partial = bytes.Clone(p)
	}
	return dst, nil
}

// appendHead appends the status line and the headers. Framing is not up to the script, except for
// a length. PHP sends any line that a script gives it, and invalid ones are dropped.
func (d *decoder) appendHead(dst, lines []byte) ([]byte, error) {
	dst, err := appendStatus(dst, lines)
	d.chunked = true
	for line := range bytes.Lines(lines) {
		switch name, _ := splitLine(line); {
		case http1.EqualFold(name, "status"), http1.EqualFold(name, "transfer-encoding"):
			continue
		case !isValid(line):
			if len(d.dropped) < maxDropped {
				d.dropped = append(d.dropped, string(name[:min(len(name), maxDroppedName)]))
			}
			continue
		case http1.EqualFold(name, "content-length"):
			d.chunked = false
		}
		dst = append(append(dst, trimLine(line)...), "\r\n"...)
	}
	if d.chunked {
		dst = append(dst, "Transfer-Encoding: chunked\r\n"...)
	}
	return append(dst, "Connection: close\r\n\r\n"...), err
}

// isValid reports whether a header line can be part of an HTTP response.
func isValid(line []byte) bool {
	name, value := splitLine(line)
	if http1.EqualFold(name, "content-length") {
		_, err := strconv.ParseUint(string(value), 10, 63)
		return err == nil
	}
	return bytes.IndexByte(line, ':') > 0 && httpguts.ValidHeaderFieldName(string(name)) && httpguts.ValidHeaderFieldValue(string(value))
}

// appendStatus appends the status line that a script's headers ask for.
func appendStatus(dst, lines []byte) ([]byte, error) {
	status := []byte("200")
	for line := range bytes.Lines(lines) {
		name, value := splitLine(line)
		if http1.EqualFold(name, "status") {
			status = value
			break
		}
		if http1.EqualFold(name, "location") && isValid(line) {
			status = []byte("302")
		}
	}
	digits, _, hasReason := bytes.Cut(status, []byte{' '})
	code, err := strconv.Atoi(string(digits))
	if err != nil || len(digits) != 3 || code < http.StatusOK {
		return dst, errStatus
	}
	dst = append(append(dst, "HTTP/1.1 "...), status...)
	if !hasReason {
		dst = append(append(dst, ' '), http.StatusText(code)...)
	}
	return append(dst, "\r\n"...), nil
}

// trimLine removes the end of a line, which is CRLF or LF.
func trimLine(line []byte) []byte { return bytes.TrimSuffix(line[:len(line)-1], []byte{'\r'}) }

func splitLine(line []byte) (name, value []byte) {
	name, value, _ = bytes.Cut(trimLine(line), []byte{':'})
	return name, http1.Trim(value)
}
