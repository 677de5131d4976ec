package token

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/api/unit"
)

var (
	// ErrInvalid means that a text is not a token, or was signed with another secret.
	ErrInvalid = errors.New("not a token of this cluster")
	// ErrExpired means that a token was valid before.
	ErrExpired = errors.New("the token has expired")
)

// Role says which requests are allowed. Each role includes the ones before it.
type Role uint8

// The roles. A token has one of the last three.
const (
	Anyone   Role = iota // create sessions and use them by their ids
	Status               // see members, ring, services, health and figures
	Read                 // see the configuration and the log
	Service              // register instances and report their health and load
	Operator             // everything
)

var names = [...]string{"anyone", "status", "read", "service", "operator"}

// String returns the role's name.
func (r Role) String() string {
	if int(r) < len(names) {
		return names[r]
	}
	return "unknown"
}

// ParseRole returns the role of that name, if a token can have it.
func ParseRole(name string) (Role, error) {
	for r := Read; r <= Operator; r++ {
		if _, ok := unit.Choose(name, r.String()); ok {
			return r, nil
		}
	}
	return 0, fmt.Errorf("%q is not a role of a token: use read, service or operator", name)
}

// ID identifies a token without revealing anything about it.
type ID [8]byte

// String returns the id in hexadecimal digits.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// Token is the content of a token.
type Token struct {
	ID      ID
	Role    Role
	Expires time.Time // in whole seconds
}

// New returns a token that is not signed yet.
func New(role Role, expires time.Time) Token {
	t := Token{Role: role, Expires: time.Unix(expires.Unix(), 0)}
	rand.Read(t.ID[:])
	return t
}

// Sizes in a token's text: id, role, expiry, signature.
const (
	claimsSize = len(ID{}) + 1 + 8
	size       = claimsSize + 16
)

// Sign returns the token as its holder sends it. It must not be logged.
func (t Token) Sign(s secret.Secret) string {
	b := append(t.ID[:], byte(t.Role))
	b = binary.BigEndian.AppendUint64(b, uint64(t.Expires.Unix()))
	return base64.RawURLEncoding.EncodeToString(append(b, signature(b, s)...))
}

// read returns the token in a text that was signed with one of the secrets.
func read(text string, secrets []secret.Secret) (Login, error) {
	if base64.RawURLEncoding.DecodedLen(len(text)) != size {
		return Login{}, ErrInvalid
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != size {
		return Login{}, ErrInvalid
	}
	claims, mac := b[:claimsSize], b[claimsSize:]
	for _, s := range secrets {
		if hmac.Equal(mac, signature(claims, s)) {
			return Login{Token{
				ID: ID(claims), Role: Role(claims[len(ID{})]),
				Expires: time.Unix(int64(binary.BigEndian.Uint64(claims[len(ID{})+1:])), 0),
			}, s}, nil
		}
	}
	return Login{}, ErrInvalid
}

func signature(claims []byte, s secret.Secret) []byte {
	mac := hmac.New(sha256.New, s.Key("api tokens", sha256.Size))
	mac.Write(claims)
	return mac.Sum(nil)[:size-claimsSize]
}
