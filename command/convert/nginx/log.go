package nginx

import "github.com/rondel-project/rondel/command/convert/draft"

// Log collects the messages that hold whichever routes there are, and the first error.
type Log struct {
	Notes []draft.Note
	Err   error
}

// Add adds a message.
func (l *Log) Add(n draft.Note) { l.Notes = append(l.Notes, n) }

// Report adds a message about a difference.
func (l *Log) Report(d *directive, text string) { l.Add(note(d, text)) }

// Remark adds one about a difference that does not count.
func (l *Log) Remark(d *directive, text string) { l.Add(remark(d, text)) }

// Fail ends the conversion with an error.
func (l *Log) Fail(d *directive, format string, args ...any) {
	if l.Err == nil {
		l.Err = d.Errorf(format, args...)
	}
}

func place(d *directive) draft.Place {
	return draft.Place{File: d.File, Line: d.Line, Index: d.Index, Source: d.String()}
}

// note returns a message about a difference.
func note(d *directive, text string) draft.Note { return draft.Note{Place: place(d), Text: text} }

// remark returns a note about a difference that does not count.
func remark(d *directive, text string) draft.Note {
	return draft.Note{Place: place(d), Text: text, Minor: true}
}

// denialNote returns the message about requests that are denied because a guard cannot be kept.
func denialNote(d *directive, reason string) draft.Note {
	return note(d, "requests are denied: "+reason)
}
