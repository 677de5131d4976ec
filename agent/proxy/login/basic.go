package login

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

const (
	maxCredentials = 1 << 10 // bytes of the header; the cost of some hashes grows with the square of this
	maxRemembered  = 4096    // right credentials for each file, and as many wrong ones
	// settled is the age from which a file's next change gives it another time of modification.
	settled = 2 * time.Second
)

// File checks passwords against an htpasswd file as it is on disk. Many goroutines may use it.
type File struct {
	Path string
	// Warn is called when the file was read, and has lines that let nobody in.
	Warn func(error)

	mu     sync.Mutex // guards the rest
	read   fs.FileInfo
	readAt time.Time
	users  *Users
	// Clients send their password with every request, also a wrong one. Guesses must not push out right ones.
	right, wrong map[digest]bool
}

type digest = [sha256.Size]byte

// Check reports whether a request has a right password. It returns the user also for a wrong one, but only if the file
// has that name: any other may be a password that was typed into the wrong field.
func (f *File) Check(q *http1.Request, client netip.Addr, h *Hashers) (user string, passed bool, err error) {
	users, err := f.current()
	if err != nil {
		return "", false, err
	}
	name, password, ok := credentials(q)
	if !ok {
		return "", false, nil
	}
	// With the user's hash in the key, a result holds for as long as that line of the file does.
	key := sha256.Sum256([]byte(name + ":" + users.hashes[name].written + ":" + password))
	right, known := f.recall(key)
	if !known {
		err = h.run(client, func() {
			if right, known = f.recall(key); !known { // a page's parallel requests have waited for one hash
				right = users.matches(name, password)
				f.remember(key, right)
			}
		})
	}
	if users.hashes[name].written == "" {
		return "", false, err
	}
	return name, right, err
}

// HasPassword reports whether a request tries a password, also in a malformed way. Some clients begin with an
// empty name and password, which is no try. Each Authorization counts, since a login server may read any of them.
func HasPassword(q *http1.Request) bool {
	const empty = "Og==" // a colon
	const scheme = "basic"
	return slices.ContainsFunc(q.Fields.Fields, func(f http1.Field) bool {
		if !http1.EqualFold(f.Name, "authorization") || len(f.Value) <= len(scheme) {
			return false
		}
		return http1.EqualFold(f.Value[:len(scheme)], scheme) && string(bytes.TrimSpace(f.Value[len(scheme):])) != empty
	})
}

func credentials(q *http1.Request) (name, password string, ok bool) {
	scheme, encoded, _ := bytes.Cut(q.Value("authorization"), []byte(" "))
	if !http1.EqualFold(scheme, "basic") || len(encoded) > maxCredentials {
		return "", "", false
	}
	plain, err := base64.StdEncoding.DecodeString(string(bytes.TrimSpace(encoded)))
	name, password, ok = strings.Cut(string(plain), ":")
	return name, password, ok && err == nil && name != "" && !strings.ContainsFunc(name, unicode.IsControl)
}

// current reads the file again if it may have changed.
func (f *File) current() (*Users, error) {
	info, err := os.Stat(f.Path)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	same := f.read != nil && os.SameFile(info, f.read) && info.Size() == f.read.Size() && info.ModTime().Equal(f.read.ModTime())
	if same && f.readAt.Sub(info.ModTime()).Abs() > settled {
		return f.users, nil
	}
	now := time.Now()
	users, err := ReadUsers(f.Path)
	if err != nil {
		return nil, err
	}
	if f.read, f.readAt = info, now; f.users == nil || users.digest != f.users.digest {
		f.users = users
		if problem := users.Problem(); problem != nil {
			f.Warn(problem)
		}
	}
	return f.users, nil
}

// recall returns the result for credentials that were checked before.
func (f *File) recall(key digest) (right, known bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.right[key], f.right[key] || f.wrong[key]
}

func (f *File) remember(key digest, right bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	results := &f.wrong
	if right {
		results = &f.right
	}
	if *results == nil || len(*results) == maxRemembered {
		*results = map[digest]bool{}
	}
	(*results)[key] = true
}
