package http1

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
)

// This file reads responses that break the grammar in ways which both nginx and HAProxy accept. Such a response is
// forwarded in a clean form, and is the last one on its connection. Requests are never read like this.

// ParseUntidy is Parse for the response of an application. Its error names the header that is invalid.
func (p *Response) ParseUntidy(head, method []byte) error {
	if p.Parse(head, method) == nil {
		return nil
	}
	head = tidyHead(head)
	err := p.Parse(head, method)
	switch {
	case err == nil:
		p.Close = true
		return nil
	case errors.Is(err, ErrStatusLine):
		return err
	case errors.Is(err, ErrCodingUnknown):
		return fmt.Errorf(`header "Transfer-Encoding": %w, or that twice`, err)
	}
	return fmt.Errorf("%s: %w", p.nameInvalidLine(head), err)
}

// nameInvalidLine names the line after the last valid one. A line that does not begin with words and a colon may be
// the rest of a cookie, so nothing of it is quoted.
func (p *Response) nameInvalidLine(head []byte) string {
	valid := p.Fields.Fields
	line := bytes.Split(head, []byte("\n"))[1+len(valid)]
	switch name, _, hasColon := bytes.Cut(line, []byte(":")); {
	case hasColon && !isSpace(line[0]) && all(bytes.Join(bytes.Fields(name), nil), token):
		return fmt.Sprintf("header %.64q", name)
	case len(valid) > 0:
		return fmt.Sprintf("the line after header %.64q", valid[len(valid)-1].Name)
	}
	return "the line after the status"
}

var (
	untidyStatusLine = regexp.MustCompile(`^HTTP/\d\.\d[ \t]+(\d{3})(?:[ \t]+|$)`)
	lengths          = regexp.MustCompile(`^\s*\d+(\s*,\s*\d+)*\s*$`)
)

// tidyHead returns a copy of a response's head without the faults that are accepted.
func tidyHead(head []byte) (clean []byte) {
	for line := range bytes.Lines(head) {
		line = tidyLine(line)
		name, list, _ := bytes.Cut(line, []byte(":"))
		switch k := known(name); {
		case clean == nil: // HTTP/1.0 has no chunks, but some servers send them all the same
			clean = append(untidyStatusLine.ReplaceAll(line, []byte("HTTP/1.1 $1 ")), "\r\n"...)
		case k == TransferEncoding && !bytes.HasPrefix(Trim(list), []byte(",")), k == ContentLength && lengths.Match(list):
			EachToken(list, func(one []byte) bool {
				for k == ContentLength && len(one) > 1 && one[0] == '0' {
					one = one[1:]
				}
				clean = fmt.Appendf(clean, "%s: %s\r\n", name, one)
				return true
			})
		default:
			clean = append(append(clean, line...), "\r\n"...)
		}
	}
	return clean
}

// tidyLine returns a copy of a line without its end, and with spaces for control bytes. NUL and CR stay, so that
// the line is refused: other readers take them for its end.
func tidyLine(line []byte) []byte {
	line = bytes.Clone(bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r")))
	for i, b := range line {
		if classes[b]&value == 0 && b != 0 && b != '\r' {
			line[i] = ' '
		}
	}
	return line
}

// AcceptUntidy lets the body that has just begun have untidy chunks.
func (b *Body) AcceptUntidy() { b.chunks.acceptsUntidy = true }

// WasUntidy reports whether it has had any.
func (b *Body) WasUntidy() bool { return b.chunks.wasUntidy }

// tidyDigits is how many leading zeros of a chunk size are forwarded.
const tidyDigits = 8

// skipPadding reports whether a byte in the line of a chunk size is left out.
func (c *chunkReader) skipPadding(b byte) bool {
	switch {
	case c.extra >= maxExtensions:
		return false
	case c.state == sizeDigits && b == '0' && c.left == 0 && c.digits >= tidyDigits:
	case c.state == sizeDigits && isSpace(b):
		c.digits = maxDigits // so that no further one is accepted
	case c.state == extension && classes[b]&value == 0 && b != '\r' && b != '\n':
	default:
		return false
	}
	c.extra, c.wasUntidy = c.extra+1, true
	return true
}

// assumeCR reports whether a byte is a line feed without its CR, and continues as if that had come.
func (c *chunkReader) assumeCR(b byte) bool {
	switch {
	case b != '\n':
		return false
	case c.state == sizeDigits, c.state == extension:
		c.state = sizeLF
	case c.state == dataCR:
		c.state = dataLF
	default:
		return false
	}
	c.wasUntidy = true
	return true
}

// tidyTrailer tidies the last line of the trailer section, which is complete.
func (c *chunkReader) tidyTrailer() {
	start := bytes.LastIndexByte(c.section[:len(c.section)-1], '\n') + 1
	if line := append(tidyLine(c.section[start:]), "\r\n"...); !bytes.Equal(line, c.section[start:]) {
		c.section, c.wasUntidy = append(c.section[:start], line...), true
	}
}
