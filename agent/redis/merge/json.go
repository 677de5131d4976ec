package merge

import (
	"bytes"
	encoding "encoding/json"
)

// json is a JSON text. The texts of keys, numbers and strings stay as they are.
type json struct{}

func (json) isValid(value []byte) bool { return encoding.Valid(value) }

func (json) inner() format { return json{} }

func (json) split(value []byte) (e entries, ok bool) {
	d := encoding.NewDecoder(bytes.NewReader(value))
	open, err := d.Token()
	if err != nil || open != encoding.Delim('{') && open != encoding.Delim('[') {
		return e, false
	}
	e.isList = open == encoding.Delim('[')
	for d.More() {
		var x entry
		if !e.isList {
			from := d.InputOffset()
			if _, err := d.Token(); err != nil {
				return e, false
			}
			x.key = string(bytes.TrimLeft(value[from:d.InputOffset()], ", \t\r\n"))
		}
		var text encoding.RawMessage
		if d.Decode(&text) != nil {
			return e, false
		}
		x.value = text
		e.all = append(e.all, x)
	}
	return e, true
}

func (json) join(e entries) []byte {
	out := []byte{'{'}
	if e.isList {
		out[0] = '['
	}
	for i, x := range e.all {
		if i > 0 {
			out = append(out, ',')
		}
		if !e.isList {
			out = append(append(out, x.key...), ':')
		}
		out = append(out, x.value...)
	}
	return append(out, out[0]+2) // } and ] come two places after { and [
}
