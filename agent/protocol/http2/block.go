package http2

import (
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/rondel-project/rondel/agent/protocol/http1/translate"
)

// roomForMore is how many times the limit of a header section is read, so that one stream
// gets a 431 while the others continue. A larger section ends the connection.
const roomForMore = 4

// block is one header section, assembled from its frames. It is reused for the next one.
type block struct {
	translate.Section
	id   uint32
	open bool // more frames of the section have to arrive

	limit int
	read  int // encoded bytes
	dec   *hpack.Decoder
}

func (b *block) init(limit int) {
	b.limit = limit
	b.dec = hpack.NewDecoder(4096, func(f hpack.HeaderField) { b.Add(f.Name, f.Value) })
	b.dec.SetMaxStringLength(roomForMore * limit)
}

// begin starts a header section.
func (b *block) begin(id uint32, end bool) {
	b.Begin(b.limit)
	b.id, b.End, b.read = id, end, 0
}

// add decodes the part of the section that one frame has. All fields must be decoded, since
// later sections refer to them.
func (b *block) add(fragment []byte, last bool) error {
	b.read += len(fragment) + frameHead
	b.open = !last
	if max(b.read, b.Size) > roomForMore*b.limit+maxFrame {
		return http2.ConnectionError(http2.ErrCodeEnhanceYourCalm)
	}
	if _, err := b.dec.Write(fragment); err != nil {
		return http2.ConnectionError(http2.ErrCodeCompression)
	}
	if last {
		if err := b.dec.Close(); err != nil {
			return http2.ConnectionError(http2.ErrCodeCompression)
		}
	}
	return nil
}
