package file

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/store/backend"
)

// A file has a salt, the length of its head, the head, and the session's data.
const (
	saltLen = 8
	maxHead = 256 << 10 // group and principal are in it
	maxFile = 8 << 20   // session.max_size is at most 7 MiB
)

var errDamaged = errors.New("the file is damaged")

// encode returns the content of a session's file, and the length of all before the data.
func encode(s *backend.Session) (content []byte, head int) {
	h := binary.AppendVarint(nil, s.Saved.UnixMilli())
	h = binary.AppendUvarint(h, uint64(s.Size))
	h = codec.AppendBytes(h, s.Group)
	h = codec.AppendBytes(h, s.Principal)
	h = binary.AppendUvarint(h, uint64(len(s.Data)))
	h = binary.LittleEndian.AppendUint64(h, xxhash.Sum64(s.Data))
	content = make([]byte, saltLen, saltLen+binary.MaxVarintLen32+len(h)+len(s.Data))
	content = codec.AppendBytes(content, h)
	return append(content, s.Data...), len(content)
}

// salt gives the content, and so its file, a name that no file had before.
func (s *state) salt(content []byte, head int) {
	rand.Read(content[:saltLen])
	s.sum = s.sumOf(content[:head])
}

func (s state) sumOf(head []byte) uint64 {
	var d xxhash.Digest
	d.Reset()
	d.WriteString(s.stem())
	d.Write(head)
	return d.Sum64()
}

// decode reads a state's file, of which it needs only the head unless withData is set. The data
// of the result is part of b.
func decode(of state, b []byte, withData bool) (*backend.Session, error) {
	r := codec.NewReader(b)
	r.Fixed(saltLen)
	h := codec.NewReader(r.Bytes(maxHead))
	saved, size := h.Varint(), h.UpTo(maxFile)
	s := &backend.Session{
		ID: of.id, Version: of.version, Dead: of.labels == dead, Size: int(size),
		Group: h.String(maxHead), Principal: h.String(maxHead),
		Saved: time.UnixMilli(saved), Deadline: time.UnixMilli(of.deadline),
	}
	length, sum := h.Uvarint(), h.Uint64()
	if err := errors.Join(r.Err(), h.Done()); err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	data := b[len(b)-r.Len():]
	if of.sumOf(b[:len(b)-len(data)]) != of.sum {
		return nil, fmt.Errorf("%w: it has the data of another session", errDamaged)
	}
	if !withData {
		return s, nil
	}
	if uint64(len(data)) != length || xxhash.Sum64(data) != sum {
		return nil, fmt.Errorf("%w: its %d bytes of data are not the %d that were saved", errDamaged, len(data), length)
	}
	s.Data = data
	return s, nil
}
