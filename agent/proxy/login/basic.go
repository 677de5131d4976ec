package login

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"
	"unicode"

	"golang.org/x/sync/semaphore"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

const (
	maxCredentials = 1 << 10 // bytes of the header; the cost of some hashes grows with the square of this
	maxVerified    = 4096    // credentials that are remembered for each file
	hashPatience   = 5 * time.Second
	// settled is the age from which a file's next change gives it another time of modification.
	settled = 2 * time.Second
)

// ErrBusy means that too many passwords wait to be checked.
var ErrBusy = errors.New("too many passwords wait to be checked")

// Hashers bounds the hashes that are computed at once, so that guesses leave CPU time for other requests.
type Hashers struct{ *semaphore.Weighted }

// NewHashers returns Hashers for half of the CPUs.
func NewHashers() Hashers {
	return Hashers{semaphore.NewWeighted(int64(max(1, runtime.GOMAXPROCS(0)/2)))}
}

// File checks passwords against an htpasswd file as it is on disk. Many goroutines may use it.
type File struct {
	Path string
	// Warn is called when the file was read, and has lines that let nobody in.
	Warn func(error)

	mu       sync.Mutex // guards the rest
	read     fs.FileInfo
	readAt   time.Time
	users    *Users
	verified map[[sha256.Size]byte]bool // browsers send the password with every request
}

// Check returns the user of a request, or "" if it has no right password.
func (f *File) Check(q *http1.Request, h Hashers) (user string, err error) {
	users, err := f.current()
	if err != nil {
		return "", err
	}
	name, password, ok := credentials(q)
	if !ok {
		return "", nil
	}
	key := sha256.Sum256([]byte(name + ":" + password))
	if f.isVerified(key) {
		return name, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), hashPatience)
	defer cancel()
	if h.Acquire(ctx, 1) != nil {
		return "", ErrBusy
	}
	defer h.Release(1)
	if !f.isVerified(key) && !users.matches(name, password) { // a page's parallel requests have waited for one hash
		return "", nil
	}
	f.remember(key, users)
	return name, nil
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
		f.users, f.verified = users, map[[sha256.Size]byte]bool{}
		if problem := users.Problem(); problem != nil {
			f.Warn(problem)
		}
	}
	return f.users, nil
}

func (f *File) isVerified(key [sha256.Size]byte) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.verified[key]
}

func (f *File) remember(key [sha256.Size]byte, by *Users) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.verified) == maxVerified {
		clear(f.verified)
	}
	if f.users == by {
		f.verified[key] = true
	}
}
