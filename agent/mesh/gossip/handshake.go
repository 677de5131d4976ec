package gossip

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Reasons for which an agent is refused by another one, or refuses it. Both
// sides find them with errors.Is.
var (
	ErrNameTaken       = errors.New("another member has this node name (choose another with -node)")
	ErrOtherCluster    = errors.New("it belongs to another cluster")
	ErrKeysDiffer      = errors.New("it has another secret: give all agents of the cluster the same")
	ErrUnknownProtocol = errors.New("it does not speak rondel's gossip protocol, or another version of it")

	errSelf     = errors.New("it is this agent itself")
	errOldRun   = errors.New("its former run or address is still listed as alive there")
	errNoEntry  = errors.New("it does not have these records")
	errBadReply = errors.New("its reply is malformed")
)

// Each connection starts with a frame from the dialling agent and one in reply, so that
// agents which cannot work together disconnect at once, with a reason that both can log,
// before any other data is sent:
//
//	magic 4 | version 1 | kind 1 | flags 1 | nonce 12 | length 4 | body
//
// The body is encrypted with the gossip key, except in a reply to an agent that has
// another key.
const (
	helloMagic   = "RGSP"
	helloVersion = 1
	helloHead    = 4 + 1 + 1 + 1 + 12 + 4
	maxHello     = 4 << 10
	maxReply     = 16 << 20

	flagSealed = 1
)

// Kinds of hello.
const (
	helloGossip = 1 // memberlist's stream follows
	helloAsk    = 2 // how is the dialling agent listed?
	helloFetch  = 3 // the records of a member
)

// Codes of a reply.
const (
	replyOK byte = iota
	replyProtocol
	replyKeys
	replyCluster
	replyName
	replyOldRun
	replySelf
	replyNoEntry
	replyVersion
)

func replyError(code byte) error {
	switch code {
	case replyOK:
		return nil
	case replyVersion:
		return ErrVersion
	case replyKeys:
		return ErrKeysDiffer
	case replyCluster:
		return ErrOtherCluster
	case replyName:
		return ErrNameTaken
	case replyOldRun:
		return errOldRun
	case replySelf:
		return errSelf
	case replyNoEntry:
		return errNoEntry
	}
	return ErrUnknownProtocol
}

// hello is how an agent presents itself.
type hello struct {
	kind   byte
	name   string
	addr   netip.AddrPort
	meta   member.Meta
	target member.ID // of helloFetch
}

func (h hello) encode() ([]byte, error) {
	meta, err := h.meta.MarshalBinary()
	if err != nil {
		return nil, err
	}
	b := codec.AppendBytes(nil, meta)
	b = codec.AppendBytes(b, h.name)
	b = appendAddrPort(b, h.addr)
	id := h.target.Bytes()
	return append(b, id[:]...), nil
}

func decodeHello(kind byte, b []byte) (hello, error) {
	r := newReader(b)
	h := hello{kind: kind}
	if h.meta.UnmarshalBinary(r.bytes()) != nil {
		r.Fail(errMalformed)
	}
	h.name = r.text()
	h.addr = r.addrPort()
	h.target = member.IDFromBytes(r.Array16())
	if kind < helloGossip || kind > helloFetch || checkName(h.name) != nil || !h.addr.IsValid() {
		r.Fail(errMalformed)
	}
	return h, r.err()
}

// reply is the second frame. Detail names the responding agent for people, cluster is the one
// it is in; seen and boot say how it lists the dialling agent; entry is the response to helloFetch,
// or after helloAsk the id of the responding agent.
// A refusal uses seen and entry otherwise: see pointToOtherRunLocked.
type reply struct {
	detail  string
	cluster [16]byte
	seen    member.Status
	boot    member.Boot
	entry   []byte
}

func (p reply) encode() []byte {
	b := codec.AppendBytes(nil, p.detail)
	b = append(b, p.cluster[:]...)
	b = append(b, byte(p.seen))
	b = append(b, p.boot[:]...)
	return codec.AppendBytes(b, p.entry)
}

func decodeReply(b []byte) (reply, error) {
	r := newReader(b)
	p := reply{detail: r.text(), cluster: r.Array16(), seen: member.Status(r.Byte()), boot: r.Array16(), entry: r.bytes()}
	return p, r.err()
}

// sealer encrypts and decrypts the bodies of frames.
type sealer struct{ keys func() [][]byte }

func aead(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

func frameHead(kind, flags byte) []byte {
	return append([]byte(helloMagic), helloVersion, kind, flags)
}

// writeFrame sends a frame, sealed if sealed is asked for.
func (s sealer) writeFrame(w io.Writer, kind byte, sealed bool, body []byte) error {
	var flags byte
	if sealed {
		flags = flagSealed
	}
	head := frameHead(kind, flags)
	var nonce [12]byte
	if sealed {
		rand.Read(nonce[:])
		a, err := aead(s.keys()[0])
		if err != nil {
			return err
		}
		body = a.Seal(nil, nonce[:], body, head)
	}
	b := append(head, nonce[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(body)))
	_, err := w.Write(append(b, body...))
	return err
}

type frame struct {
	kind   byte
	sealed bool
	nonce  []byte
	body   []byte
	head   []byte
}

// readFrame reads a frame of at most limit bytes, still sealed.
func readFrame(r io.Reader, limit uint32) (frame, error) {
	// The magic is read first, so that another protocol is recognized even if it sends
	// less than a frame and waits.
	head := make([]byte, helloHead)
	if _, err := io.ReadFull(r, head[:4]); err != nil {
		return frame{}, err
	}
	if string(head[:4]) != helloMagic {
		return frame{}, ErrUnknownProtocol
	}
	if _, err := io.ReadFull(r, head[4:]); err != nil {
		return frame{}, err
	}
	if head[4] != helloVersion || head[6]&^flagSealed != 0 {
		return frame{}, ErrUnknownProtocol
	}
	n := binary.BigEndian.Uint32(head[19:])
	if n > limit {
		return frame{}, fmt.Errorf("frame of %d bytes: %w", n, errMalformed)
	}
	// Grown as it comes, so that a length alone does not take memory.
	var body bytes.Buffer
	if _, err := io.CopyN(&body, r, int64(n)); err != nil {
		return frame{}, err
	}
	return frame{kind: head[5], sealed: head[6] == flagSealed, nonce: head[7:19], body: body.Bytes(), head: head[:7]}, nil
}

// open returns the decrypted body, or ErrKeysDiffer.
func (s sealer) open(f frame) ([]byte, error) {
	if !f.sealed {
		return f.body, nil
	}
	for _, key := range s.keys() {
		a, err := aead(key)
		if err != nil {
			continue
		}
		if body, err := a.Open(nil, f.nonce, f.body, f.head); err == nil {
			return body, nil
		}
	}
	return nil, ErrKeysDiffer
}
