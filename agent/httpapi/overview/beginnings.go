package overview

import (
	"regexp"
	"time"

	"github.com/rondel-project/rondel/agent/status/verdict"
)

// beginnings has the time at which each present problem began, by a key that stays while its words change.
type beginnings map[string]time.Time

const copiesKey = "copies"

func memberKeys(names []string) (keys []string) {
	for _, name := range names {
		keys = append(keys, "member "+name)
	}
	return keys
}

var number = regexp.MustCompile(`(^| )\d[\d,.]*`)

func textKey(text string) string { return number.ReplaceAllString(text, " ") }

func findingKeys(f verdict.Finding) []string {
	switch {
	case f.Sick != "":
		return []string{"sick " + f.Sick}
	case len(f.Failed) > 0:
		return memberKeys(f.Failed)
	}
	return []string{textKey(f.Text)}
}

// update returns the beginnings of the problems that a state has.
func (b beginnings) update(s *State, now time.Time) beginnings {
	keys := memberKeys(s.withStatus("failed"))
	for _, f := range s.Verdict {
		keys = append(keys, findingKeys(f)...)
	}
	for _, text := range s.Warnings {
		keys = append(keys, textKey(text))
	}
	for key, health := range s.health {
		if health != passing {
			keys = append(keys, key)
		}
	}
	if len(s.Ring.Missing) > 0 {
		keys = append(keys, copiesKey)
	}
	next := beginnings{}
	for _, key := range keys {
		if next[key] = b[key]; b[key].IsZero() {
			next[key] = now
		}
	}
	return next
}

// of returns since when all of some problems exist.
func (b beginnings) of(keys ...string) (since time.Time) {
	for _, key := range keys {
		if b[key].After(since) {
			since = b[key]
		}
	}
	return since
}
