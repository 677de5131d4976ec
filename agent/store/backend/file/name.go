package file

import (
	"encoding/hex"
	"fmt"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

// state is the state of a session: the name of its file.
type state struct {
	id       session.ID
	version  session.Version
	labels   string // see labels
	sum      uint64 // of all before it and of the file's head
	deadline int64  // in Unix milliseconds
}

const (
	dead           = "dead" // the labels of a deleted session
	newSuffix      = ",new" // behind an id: the file of a session that is being created
	writtenSuffix  = "+"    // behind a state: the file that is to become it
	replacedSuffix = "-"    // behind a state: the file that was the state before
)

// stem is the part of a name that the sum covers.
func (s state) stem() string { return idName(s.id) + "," + s.version.String() + "," + s.labels + "," }

func (s state) name() string {
	return s.stem() + fmt.Sprintf("%016x,%d", s.sum, s.deadline)
}

func parseState(name string) (s state, ok bool) {
	parts := strings.Split(name, ",")
	if len(parts) != 5 {
		return state{}, false
	}
	var err [3]error
	id, err0 := url.PathUnescape(parts[0])
	s.id, s.labels = session.ID(id), parts[2]
	s.version, err[0] = session.ParseVersion(parts[1])
	s.sum, err[1] = strconv.ParseUint(parts[3], 16, 64)
	s.deadline, err[2] = strconv.ParseInt(parts[4], 10, 64)
	return s, err0 == nil && err == [3]error{} && len(s.id) >= prefixLen && backend.CheckID(s.id) == nil && s.name() == name
}

// later reports whether s follows o, if both are states of one session. While the directory was
// read, one may have become the other.
func (s state) later(o state) bool {
	c := s.version.Compare(o.version)
	return c > 0 || c == 0 && s.deadline > o.deadline
}

// labels lets lists skip other groups and principals without opening their files.
func labels(s *backend.Session) string {
	if s.Dead {
		return dead
	}
	return digest(s.Group) + digest(s.Principal)
}

func digest(text string) string { return fmt.Sprintf("%04x", uint16(xxhash.Sum64String(text))) }

// idName returns an id as a part of a file's name. The ids of keys may have any bytes.
func idName(id session.ID) string { return url.PathEscape(string(id)) }

// Sessions of a slot have the first 6 characters of their ids in common: 1,024 folders for each
// signing key, whose names are hexadecimal for file systems that ignore case. Each has 16 folders.
// The sessions of Redis clients all begin with "key:0:" or the like: that folder has 4,096.
const prefixLen = 6

func folder(id session.ID) (outer, inner string) {
	outer = hex.EncodeToString([]byte(id[:prefixLen]))
	folders := uint64(16)
	if id.IsKey() {
		folders = 4096
	}
	return outer, filepath.Join(outer, fmt.Sprintf("%x", xxhash.Sum64String(string(id))%folders))
}
