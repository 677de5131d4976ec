package compress

import (
	"bytes"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Tags restores the ETags in If-Match that compression has weakened, for one route.
//
// By RFC 9110 a weak tag never matches there, so all of them could be made strong. But some
// applications issue weak tags and expect them back. Once one has, only tags are restored that it
// has sent as strong ones lately.
type Tags struct {
	issuesWeak atomic.Bool
	strong     [1024]atomic.Uint64 // hashes
}

// Observe notes the ETag of an application's response.
func (t *Tags) Observe(r *http1.Response) {
	tag, isWeak := bytes.CutPrefix(r.Value("etag"), weak)
	if len(tag) == 0 {
		return
	}
	slot, hash := t.slot(tag)
	if isWeak {
		t.issuesWeak.Store(true)
		slot.CompareAndSwap(hash, 0)
	} else {
		slot.Store(hash)
	}
}

func (t *Tags) slot(tag []byte) (*atomic.Uint64, uint64) {
	hash := xxhash.Sum64(tag)
	return &t.strong[hash%uint64(len(t.strong))], hash
}

// AppendIfMatch appends an If-Match line with the tags as the application has issued them.
func (t *Tags) AppendIfMatch(dst, line []byte) []byte {
	for {
		before, quoted, _ := bytes.Cut(line, []byte(`"`))
		_, rest, closed := bytes.Cut(quoted, []byte(`"`))
		if !closed {
			return append(dst, line...)
		}
		tag := line[len(before) : len(line)-len(rest)]
		if slot, hash := t.slot(tag); !t.issuesWeak.Load() || slot.Load() == hash {
			before = bytes.TrimSuffix(before, weak)
		}
		dst, line = append(append(dst, before...), tag...), rest
	}
}
