package snapshot

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/rondel-project/rondel/api"
)

// MaxSize is the size of the largest file, in bytes: far above any table.
const MaxSize = 64 << 20

// A file is one line with the version of the format, one line with the description as
// JSON, the encoded table, and the SHA-256 of all that.
const (
	name      = "rondel snapshot "
	firstLine = name + "1\n"
)

// Reasons for which a file cannot be used.
var (
	ErrForeign = errors.New("this is not a snapshot: `rondel snapshot save` writes one")
	ErrNewer   = errors.New("a newer version of rondel has written this snapshot: use that version")
	ErrDamaged = errors.New("the snapshot is damaged or cut off: use another copy")
)

// File is the content of a file.
type File struct {
	api.Snapshot
	Table []byte
}

// Encode returns the bytes of the file.
func (f File) Encode() ([]byte, error) {
	text, err := json.Marshal(f.Snapshot)
	if err != nil {
		return nil, err
	}
	b := append([]byte(firstLine), text...)
	b = append(append(b, '\n'), f.Table...)
	sum := sha256.Sum256(b)
	if b = append(b, sum[:]...); len(b) > MaxSize {
		return nil, fmt.Errorf("a snapshot of %d bytes is too large, the limit is %d", len(b), MaxSize)
	}
	return b, nil
}

// Decode is the inverse of Encode. The table shares memory with b.
func Decode(b []byte) (f File, err error) {
	rest, ok := bytes.CutPrefix(b, []byte(firstLine))
	switch {
	case ok && len(rest) >= sha256.Size && len(b) <= MaxSize:
	case bytes.HasPrefix([]byte(firstLine), b), ok:
		return f, ErrDamaged
	case bytes.HasPrefix(b, []byte(name)):
		return f, ErrNewer
	default:
		return f, ErrForeign
	}
	end := len(b) - sha256.Size
	if sha256.Sum256(b[:end]) != [sha256.Size]byte(b[end:]) {
		return f, ErrDamaged
	}
	text, table, ok := bytes.Cut(rest[:len(rest)-sha256.Size], []byte("\n"))
	if !ok || json.Unmarshal(text, &f.Snapshot) != nil {
		return f, ErrDamaged
	}
	f.Table = table
	return f, nil
}
