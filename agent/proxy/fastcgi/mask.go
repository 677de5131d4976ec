package fastcgi

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

var (
	// sessionFile also finds the id of a new session, which the request does not have.
	sessionFile = regexp.MustCompile(`\bsess_[\w,-]+`)
	// longWord finds what may be a credential, or a part of one. Shorter values are settings.
	longWord = regexp.MustCompile(`[[:alnum:]]{6,}`)
)

// credentialsOf copies the values of the headers that must not reach a log.
func credentialsOf(q *http1.Request) (list []byte) {
	for i := range q.Fields.Fields {
		f := &q.Fields.Fields[i]
		if f.Known == http1.Cookie {
			list = slices.Grow(list, len(f.Value))
			for cookie := range bytes.SplitSeq(f.Value, []byte(";")) {
				list = append(append(list, cookie[bytes.IndexByte(cookie, '=')+1:]...), ' ')
			}
		} else if http1.EqualFold(f.Name, "authorization") || http1.EqualFold(f.Name, "rondel-session") || http1.EqualFold(f.Name, "rondel-request-key") {
			list = append(append(list, f.Value...), ' ')
		}
	}
	return list
}

// mask hides the words of a script's error output that are part of the credentials. That covers
// values which PHP has decoded, or has cut short as in a stack trace.
func mask(text string, credentials []byte) string {
	return longWord.ReplaceAllStringFunc(sessionFile.ReplaceAllString(text, "sess_***"), func(word string) string {
		if bytes.Contains(credentials, []byte(word)) {
			return "***"
		}
		return word
	})
}
