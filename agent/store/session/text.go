package session

import (
	"net/url"
	"strings"
	"unicode/utf8"
)

// MaxFieldLen is the maximum length of the name of a key's field.
const MaxFieldLen = maxName

// IsText reports whether a name can stand in JSON as it is. A name with U+FFFD cannot, so that a reader
// who finds that character knows that bytes were replaced.
func IsText(name string) bool { return !strings.ContainsRune(name, utf8.RuneError) }

// Text returns the id as the HTTP API shows it. A key that is not text is percent-encoded, which a
// percent sign after the number of the key space says: key:0%:k%FF.
func (id ID) Text() string {
	if id = id.In(0); !id.IsKey() || IsText(string(id)) {
		return string(id)
	}
	space, key, _ := strings.Cut(string(id[len(KeyPrefix):]), ":")
	return KeyPrefix + space + "%:" + url.PathEscape(key)
}

// IDFromText reverses Text. Any other text is an id as it is.
func IDFromText(text string) ID {
	rest, isKey := strings.CutPrefix(text, KeyPrefix)
	if !isKey {
		return ID(text)
	}
	space, encoded, _ := strings.Cut(rest, ":")
	if space, isEncoded := strings.CutSuffix(space, "%"); isEncoded {
		if key, err := url.PathUnescape(encoded); err == nil {
			return ID(KeyPrefix + space + ":" + key)
		}
	}
	return ID(text)
}
