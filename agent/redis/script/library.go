package script

import (
	"bytes"
	"context"
)

// Message is what the libraries of two members exchange.
type Message struct {
	Texts  [][]byte // scripts to keep, or those that were found
	Loaded bool     // Texts come from SCRIPT LOAD
	Find   [][]byte // SHA-1 sums of scripts that the sender lacks
	Flush  bool
	Kill   bool // Stop the long scripts. In an answer: there were some.
}

// Library has the texts of scripts by their SHA-1, and shares them with the other members. Like
// Redis's script cache it is in memory only. The zero value is empty and has no other members.
type Library struct {
	// Ask has the library of each other member answer a message, and returns the answers that arrive.
	Ask func(context.Context, Message) []Message

	// An application that makes up a text for each EVAL must not displace the loaded scripts.
	loaded, evaluated cache[[]byte]
}

// Answer handles the message of another member.
func (l *Library) Answer(m Message) (answer Message) {
	if m.Flush {
		l.loaded.clear()
		l.evaluated.clear()
	}
	to := &l.evaluated
	if m.Loaded {
		to = &l.loaded
	}
	for _, text := range m.Texts {
		sum := Sum(text)
		if _, known := to.get([]byte(sum)); !known {
			to.put(sum, bytes.Clone(text), len(text))
		}
	}
	for _, sum := range m.Find {
		if text, ok := l.Text(sum); ok {
			answer.Texts = append(answer.Texts, text)
		}
	}
	return answer
}

// Load gives all members a script. Some clients load theirs before each use, and must not wait for
// a member that has just failed.
func (l *Library) Load(ctx context.Context, text []byte) {
	if _, ok := l.loaded.get([]byte(Sum(text))); !ok {
		l.tell(ctx, Message{Texts: [][]byte{text}, Loaded: true})
	}
}

// Flush has all members forget their scripts.
func (l *Library) Flush(ctx context.Context) { l.tell(ctx, Message{Flush: true}) }

// tell passes a message to the libraries of all members, and keeps the scripts that they answer with.
func (l *Library) tell(ctx context.Context, m Message) {
	l.Answer(m)
	if l.Ask == nil {
		return
	}
	for _, answer := range l.Ask(ctx, m) {
		l.Answer(Message{Texts: answer.Texts, Loaded: true})
	}
}

// Fetch asks the other members for those of some scripts that are missing here, as after a restart.
func (l *Library) Fetch(ctx context.Context, sums ...[]byte) {
	m, asked := Message{}, map[string]bool{}
	for _, sum := range sums {
		if _, ok := l.Text(sum); !ok && !asked[string(sum)] {
			asked[string(sum)] = true
			m.Find = append(m.Find, sum)
		}
	}
	if len(m.Find) > 0 {
		l.tell(ctx, m)
	}
}

// Text returns the script with a SHA-1, if this member has it.
func (l *Library) Text(sum []byte) ([]byte, bool) {
	sum = bytes.ToLower(sum)
	if text, ok := l.loaded.get(sum); ok {
		return text, true
	}
	return l.evaluated.get(sum)
}
