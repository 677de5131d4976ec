package login

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/tg123/go-htpasswd"

	"github.com/rondel-project/rondel/api/textfile"
)

const maxFile = 16 << 20

// Users is the content of an htpasswd file.
type Users struct {
	digest [sha256.Size]byte // of the text
	hashes map[string]userHash
	// decoy is checked for a name that is unknown, so that the time does not tell which ones exist.
	decoy htpasswd.EncodedPasswd
	// unusable are the numbers of the lines that let nobody in, except for comments.
	unusable []string
}

// userHash is the hash in a user's line. parsed is nil if it lets nobody in.
type userHash struct {
	written string
	parsed  htpasswd.EncodedPasswd
}

// ReadUsers reads an htpasswd file.
func ReadUsers(path string) (*Users, error) {
	if info, err := os.Stat(path); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, errors.New("it is not a regular file of up to 16 MiB")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	raw, err := io.ReadAll(io.LimitReader(file, maxFile))
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	text, err := textfile.Decode(raw)
	if err != nil { // names may be in Latin-1, which old clients also send
		text = raw
	}
	return parseUsers(string(text)), nil
}

// parseUsers reads lines of "name:hash" or "name:hash:comment". The first line for a name counts.
func parseUsers(text string) *Users {
	u, number := &Users{digest: sha256.Sum256([]byte(text)), hashes: map[string]userHash{}}, 0
	for line := range strings.Lines(text) {
		number++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, rest, _ := strings.Cut(line, ":")
		written, _, _ := strings.Cut(rest, ":")
		hash := parseHash(written)
		if hash == nil {
			u.unusable = append(u.unusable, strconv.Itoa(number))
		} else if u.decoy == nil {
			u.decoy = hash
		}
		if _, known := u.hashes[name]; !known {
			u.hashes[name] = userHash{written, hash}
		}
	}
	return u
}

const shaCryptSalt = `(rounds=[1-9]\d{3,6}\$)?[./\w+]{1,16}\$`

// wholeCrypt is the form of the hashes that begin with "$". The library accepts those that are cut off, which no
// password matches, and panics on some others.
var wholeCrypt = regexp.MustCompile(`^\$(2[abxy]\$(0[4-9]|[12]\d|3[01])\$[./\w]{53}|(apr1|1)\$[^$]*\$[./\w]{22}|` +
	`5\$` + shaCryptSalt + `[./\w]{43}|6\$` + shaCryptSalt + `[./\w]{86})$`)

// parseHash returns nil for what it does not know. The library would take that for the password itself,
// and so "!" or a DES hash would let in whoever types them.
func parseHash(text string) htpasswd.EncodedPasswd {
	parsers := []htpasswd.PasswdParser{htpasswd.AcceptSha, htpasswd.AcceptSsha}
	if wholeCrypt.MatchString(text) {
		parsers = []htpasswd.PasswdParser{htpasswd.AcceptBcrypt, htpasswd.AcceptMd5, htpasswd.AcceptCryptSha}
	}
	if plain, ok := strings.CutPrefix(text, "{PLAIN}"); ok && plain != "" {
		text, parsers = plain, []htpasswd.PasswdParser{htpasswd.AcceptPlain}
	}
	for _, parse := range parsers {
		if hash, err := parse(text); err == nil && hash != nil {
			return hash
		}
	}
	return nil
}

// matches reports whether a user has the password. It computes for long.
func (u *Users) matches(name, password string) bool {
	if hash := u.hashes[name].parsed; hash != nil {
		return hash.MatchesPassword(password)
	}
	if u.decoy != nil {
		u.decoy.MatchesPassword(password)
	}
	return false
}

// Problem returns an error that names the lines that let nobody in, or nil.
func (u *Users) Problem() error {
	if len(u.unusable) == 0 {
		return nil
	}
	return fmt.Errorf("the users in these lines cannot log in: %s. Their hashes are cut off, or not bcrypt, MD5, SHA-1, SHA-256 or SHA-512: set the passwords again with `htpasswd -B`",
		strings.Join(u.unusable[:min(len(u.unusable), 10)], ", "))
}
