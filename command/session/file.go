package session

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/rondel-project/rondel/api/textfile"
	"github.com/rondel-project/rondel/command/term"
)

// A file of sessions has one JSON object in each line: first a header, then the sessions as the
// API returns them, last their number. Without the last line, a file that was cut off would
// look complete.
//
// Version 2 adds percent-encoded ids, the field Encoded, and sessions whose JSON has line ends: the
// line of such a session is a JSON string with its text.
type header struct {
	Format  string `json:"Format"`
	Version int    `json:"Version"`
}

type trailer struct {
	Sessions int `json:"Sessions"`
}

const (
	format        = "rondel sessions"
	formatVersion = 2
	maxLine       = 256 << 20 // the largest response of the API
)

// writer writes a file of sessions.
type writer struct {
	*bufio.Writer
	sessions int
}

func newWriter(to io.Writer) (*writer, error) {
	w := &writer{Writer: bufio.NewWriterSize(to, 1<<20)}
	return w, json.NewEncoder(w).Encode(header{format, formatVersion})
}

// add writes a session. One with a line break or a control character becomes a string, from which the
// import gets the same bytes.
func (w *writer) add(session []byte) error {
	w.sessions++
	if bytes.ContainsRune(session, '\n') || len(term.EscapeControls(session)) > len(session) {
		return json.NewEncoder(term.Escaping{To: w}).Encode(string(session))
	}
	w.Write(session)
	return w.WriteByte('\n') // returns the error of an earlier write, too
}

func (w *writer) end() error {
	if err := json.NewEncoder(w).Encode(trailer{w.sessions}); err != nil {
		return err
	}
	return w.Flush()
}

// reader reads a file of sessions.
type reader struct {
	from     *bufio.Reader
	line     int // number of the last one
	sessions int
}

var errNoSessions = errors.New("this is not a file of sessions: `rondel session export` writes one")

func newReader(from io.Reader) (*reader, error) {
	plain, err := textfile.Stream(from)
	if errors.Is(err, textfile.ErrUTF16) {
		// The shell that has converted it may have changed characters, too.
		err = fmt.Errorf("%w, as PowerShell's > writes it: export again with the file's name as the argument, or convert it to UTF-8", err)
	}
	if err != nil {
		return nil, err
	}
	r := &reader{from: plain}
	text, err := r.read()
	var h header
	switch {
	case errors.Is(err, io.EOF):
		return nil, errors.New("the file is empty")
	case errors.Is(err, errLine), err == nil && (json.Unmarshal(text, &h) != nil || h.Format != format || h.Version < 1):
		return nil, errNoSessions
	case err != nil:
		return nil, err
	case h.Version > formatVersion:
		return nil, fmt.Errorf("a newer version of rondel has written this file (format %d): use that version", h.Version)
	}
	return r, nil
}

// errLine means that one line is not what it should be. The following ones can still be read.
var errLine = errors.New("corrupt")

// read returns the next line that is not blank.
func (r *reader) read() (text []byte, err error) {
	for len(text) == 0 {
		size := 0
		for err = bufio.ErrBufferFull; errors.Is(err, bufio.ErrBufferFull); {
			var part []byte
			part, err = r.from.ReadSlice('\n')
			if size += len(part); size <= maxLine {
				text = append(text, part...)
			}
		}
		if err != nil && (size == 0 || !errors.Is(err, io.EOF)) {
			return nil, err
		}
		if r.line++; size > maxLine {
			return nil, fmt.Errorf("line %d is longer than any session, so it is %w", r.line, errLine)
		}
		text = bytes.TrimSpace(text)
	}
	return text, nil
}

// next returns the next session, or io.EOF after the last one if the file is complete. It leaves the
// syntax of a session to the agent, which accepts deeper nesting than encoding/json.
func (r *reader) next() ([]byte, error) {
	text, err := r.read()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, fmt.Errorf("the file is cut off after line %d", r.line)
	}
	var quoted string
	if bytes.HasPrefix(text, []byte(`"`)) && json.Unmarshal(text, &quoted) == nil {
		text = []byte(quoted)
	}
	var last struct{ Sessions *int }
	if json.Unmarshal(text, &last) == nil && last.Sessions != nil {
		return nil, r.end(*last.Sessions)
	}
	r.sessions++
	if err == nil && (!bytes.HasPrefix(text, []byte("{")) || !bytes.HasSuffix(text, []byte("}"))) {
		return nil, fmt.Errorf("the file is %w or cut off in line %d", errLine, r.line)
	}
	return text, err
}

// end returns io.EOF if the file ends here, and has had this number of sessions.
func (r *reader) end(sessions int) error {
	if sessions != r.sessions {
		return fmt.Errorf("the file is corrupt: line %d says that there are %d sessions, and there are %d", r.line, sessions, r.sessions)
	}
	_, err := r.read()
	if err == nil || errors.Is(err, errLine) {
		return fmt.Errorf("the file is corrupt: line %d stands behind the end", r.line)
	}
	return err
}
