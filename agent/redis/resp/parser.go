package resp

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// ErrHTTP means that a line is the first one of an HTTP request.
var ErrHTTP = errors.New("this port does not speak HTTP")

// ErrTooLarge means that a command exceeds the parser's limits. It was passed over, and the next
// one can be read.
var ErrTooLarge = errors.New("the command is too large")

// ErrManyArgs is the ErrTooLarge of a command with more than MaxArgs arguments.
var ErrManyArgs = fmt.Errorf("%w: it has too many arguments", ErrTooLarge)

// ProtocolError means that the client does not speak the protocol. Its connection has to end.
type ProtocolError string

// Error returns Redis's own text.
func (e ProtocolError) Error() string { return "Protocol error: " + string(e) }

// Limits that no configuration changes: those of Redis.
const (
	maxLine  = 64 << 10
	maxCount = 1 << 20
	maxBulk  = 512 << 20
)

// Parser finds the commands in the bytes that a client sends. The limits may change between two
// commands.
type Parser struct {
	MaxSize int // bytes of all arguments of one command
	MaxArgs int
	// Skipped has the beginnings of the first arguments after ErrTooLarge, as far as they were read.
	Skipped [][]byte

	args     [][]byte
	missing  int // arguments of the present command that have not arrived
	bulk     int // length of the argument that has begun, with its line end; 0: none has
	size     int // of the present command until now
	tooLarge bool
	manyArgs bool // is why it is too large
}

// Partial reports whether a part of a command has arrived.
func (p *Parser) Partial() bool { return p.missing > 0 }

// Holds reports whether the parser refers to bytes that it was given.
func (p *Parser) Holds() bool { return len(p.args) > 0 }

// Expected returns how many arguments Next would read from b at most, if that is a hundred or more.
func (p *Parser) Expected(b []byte) int {
	n := p.missing
	if n == 0 && len(b) > 4 && b[0] == '*' && b[2] != '\r' && b[3] != '\r' {
		line, _, _ := bytes.Cut(b[:min(len(b), 20)], []byte("\r"))
		n, _ = length(line) // Next reports the error
	}
	if n < 100 {
		return 0
	}
	return min(n, len(b)/len("$0\r\n\r\n"))
}

// Memory returns the bytes of its list of arguments.
func (p *Parser) Memory() int { return cap(p.args) * int(unsafe.Sizeof([]byte{})) }

// Next reads from b until a command is complete. Else it returns no arguments, and has to be
// called with the bytes behind the used ones once there are more. The arguments are parts of the
// slices that it was given. After any error but ErrTooLarge the connection has to end.
func (p *Parser) Next(b []byte) (used int, args [][]byte, err error) {
	for {
		n, err := p.step(b[used:])
		used += n
		if err != nil {
			return used, nil, err
		}
		if p.missing == 0 && (len(p.args) > 0 || p.tooLarge) {
			args, err = p.args, nil
			if p.manyArgs {
				args, err = nil, ErrManyArgs
			} else if p.tooLarge {
				args, err = nil, ErrTooLarge
			}
			p.args, p.size, p.tooLarge, p.manyArgs = nil, 0, false, false
			return used, args, err
		}
		if n == 0 {
			return used, nil, nil
		}
	}
}

// step reads a line or an argument. It uses nothing if that has not arrived completely.
func (p *Parser) step(b []byte) (used int, err error) {
	switch {
	case p.bulk > 0 && p.tooLarge:
		used = min(p.bulk, len(b))
		if p.bulk -= used; p.bulk == 0 {
			p.missing--
		}
		return used, nil
	case p.bulk > 0:
		if len(b) < p.bulk {
			return 0, nil
		}
		used = p.bulk
		if len(p.args) == cap(p.args) { // append would leave five times the list as garbage
			p.args = slices.Grow(p.args, min(p.missing, 3*len(p.args)))
		}
		p.args = append(p.args, b[:used-2:used-2])
		p.bulk = 0
		p.missing--
		return used, nil
	case len(b) == 0:
		return 0, nil
	}
	end := bytes.IndexByte(b[:min(len(b), maxLine)], '\n')
	if end < 0 {
		if len(b) >= maxLine {
			return 0, ProtocolError("too big inline request")
		}
		return 0, nil
	}
	line := bytes.TrimSuffix(b[:end], []byte("\r"))
	switch {
	case p.missing > 0:
		err = p.beginArgument(line)
	case len(line) > 0 && line[0] == '*':
		err = p.beginCommand(line)
	case isRequestLine(line):
		err = ErrHTTP
	case len(line) > p.MaxSize:
		p.Skipped, p.tooLarge = nil, true
	default:
		p.args, err = splitLine(line, p.MaxArgs+1)
		p.Skipped, p.tooLarge = nil, len(p.args) > p.MaxArgs
	}
	return end + 1, err
}

// beginCommand reads the number of arguments.
func (p *Parser) beginCommand(line []byte) error {
	n, err := length(line)
	if err != nil || n > maxCount {
		return ProtocolError("invalid multibulk length")
	}
	p.missing, p.Skipped = max(n, 0), nil
	p.manyArgs = n > p.MaxArgs
	if p.tooLarge = p.manyArgs; !p.tooLarge && n > 0 {
		p.args = make([][]byte, 0, min(n, 8)) // not more than the client may send at once
	}
	return nil
}

// length reads the number behind the first byte of a line. Zeros before it would take memory.
func length(line []byte) (int, error) {
	if len(line) > 20 {
		return 0, strconv.ErrRange
	}
	return strconv.Atoi(string(line[1:]))
}

// beginArgument reads the length of an argument.
func (p *Parser) beginArgument(line []byte) error {
	if len(line) == 0 || line[0] != '$' {
		first := byte(' ')
		if len(line) > 0 {
			first = line[0]
		}
		return ProtocolError("expected '$', got '" + string(rune(first)) + "'")
	}
	n, err := length(line)
	if err != nil || n < 0 || n > maxBulk {
		return ProtocolError("invalid bulk length")
	}
	p.bulk = n + 2
	if p.size += n; p.size > p.MaxSize {
		for _, a := range p.args[:min(len(p.args), 4)] {
			p.Skipped = append(p.Skipped, bytes.Clone(a[:min(len(a), 64)]))
		}
		p.tooLarge, p.args = true, nil
	}
	return nil
}

// isRequestLine reports whether a line is one such as "SET /key HTTP/1.1". A reverse proxy passes on any method.
func isRequestLine(line []byte) bool {
	_, rest, _ := bytes.Cut(line, []byte(" "))
	target, version, _ := bytes.Cut(rest, []byte(" "))
	return bytes.HasPrefix(target, []byte("/")) && bytes.HasPrefix(version, []byte("HTTP/1."))
}

// splitLine reads a command that a person has typed: words, or texts in double quotes. It stops after
// a number of them.
func splitLine(typed []byte, most int) (args [][]byte, err error) {
	for line := string(typed); ; {
		line = strings.TrimLeft(line, " \t")
		if line == "" || len(args) == most {
			return args, nil
		}
		end := strings.IndexAny(line, " \t")
		if end < 0 {
			end = len(line)
		}
		word := line[:end]
		if line[0] == '"' {
			quoted, err := strconv.QuotedPrefix(line)
			if err != nil {
				return nil, ProtocolError("unbalanced quotes in request")
			}
			if word, err = strconv.Unquote(quoted); err != nil {
				return nil, ProtocolError("unbalanced quotes in request")
			}
			end = len(quoted)
		}
		args, line = append(args, []byte(word)), line[end:]
	}
}
