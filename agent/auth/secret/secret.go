package secret

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"regexp"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/watch"
)

const (
	size    = 32 // bytes of a new secret
	minSize = 16 // bytes that cannot be guessed
	maxSize = 64
)

// ErrFormat means that a text is not a secret.
var ErrFormat = errors.New("must be 16 to 64 random bytes in base64; `rondel keygen` prints a new one")

// Secret is one secret. It can be compared, and prints as "(hidden)".
type Secret struct{ raw string }

// New returns a random secret.
func New() Secret {
	b := make([]byte, size)
	rand.Read(b)
	return Secret{string(b)}
}

// written is the pattern of the lines that Line returns.
var written = regexp.MustCompile(`^\s*secret\s*=\s*"([^"]*)"\s*$`)

// Parse reads a secret as Text or Line writes it. Padding may be left out.
func Parse(text string) (Secret, error) {
	text = written.ReplaceAllString(text, "$1")
	b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimSpace(text), "="))
	if err != nil || len(b) < minSize || len(b) > maxSize {
		return Secret{}, ErrFormat
	}
	return Secret{string(b)}, nil
}

// UnmarshalText is Parse for package option.
func (s *Secret) UnmarshalText(text []byte) (err error) {
	*s, err = Parse(string(text))
	return err
}

// Text returns the secret as users write it into a file. It must not be logged.
func (s Secret) Text() string { return base64.StdEncoding.EncodeToString([]byte(s.raw)) }

// Bytes returns the secret itself. It must not be logged; keys come from Key.
func (s Secret) Bytes() []byte { return []byte(s.raw) }

// Line returns the line of a configuration that sets this secret.
func (s Secret) Line() string { return `secret = "` + s.Text() + `"` }

// Known returns the secret of clusters with insecure = true. It is public.
func Known() Secret { return Secret{"insecure = true: known to everybody"} }

// String hides the secret from logs.
func (s Secret) String() string { return "(hidden)" }

// GoString hides the secret from %#v.
func (s Secret) GoString() string { return "(hidden)" }

// ID identifies the secret without revealing anything about it.
func (s Secret) ID() string { return hex.EncodeToString(s.Key("id", 4)) }

// Key derives the key for one purpose, of length bytes.
func (s Secret) Key(purpose string, length int) []byte {
	key, err := hkdf.Key(sha256.New, []byte(s.raw), nil, "rondel "+purpose, length)
	if err != nil {
		panic("hkdf: " + err.Error()) // only for invalid lengths
	}
	return key
}

// Keyring has the secrets that an agent accepts; the first one signs and encrypts. It is
// replaced as a whole, and never empty while an agent runs.
type Keyring = watch.Value[[]Secret]

// NewKeyring returns a keyring of these secrets.
func NewKeyring(secrets ...Secret) *Keyring {
	k := new(Keyring)
	k.Set(secrets)
	return k
}
