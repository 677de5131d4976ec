package mux

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// kind is the type of a frame. The numbers are part of the protocol.
type kind byte

const (
	// kindOpen begins a stream. Only the side that has dialed sends it, with rising ids.
	kindOpen kind = 1
	// kindData carries bytes of a stream.
	kindData kind = 2
	// kindCredit allows its receiver to send as many more bytes as its 4 bytes say. With 0 it asks
	// for kindReturn.
	kindCredit kind = 3
	// kindEnd closes the sender's half of a stream.
	kindEnd kind = 4
	// kindClose says that the sender has forgotten the stream. Without kindEnd before it, the
	// stream has failed.
	kindClose kind = 5
	// kindReturn gives back as much unused credit as its 4 bytes say.
	kindReturn kind = 6
)

const (
	// headerSize covers the kind (1 byte), the stream's id (8) and the payload's length (2).
	headerSize = 11
	maxPayload = 32 << 10
)

var errProtocol = errors.New("the other agent breaks the relay's protocol")

type frame struct {
	kind    kind
	id      uint64
	payload []byte
}

func appendHeader(dst []byte, k kind, id uint64, length int) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(k)), id)
	return binary.BigEndian.AppendUint16(dst, uint16(length))
}

// parseFrame returns the first frame of b and its size, which is 0 if it is incomplete.
func parseFrame(b []byte) (f frame, size int, err error) {
	if len(b) < headerSize {
		return f, 0, nil
	}
	f.kind, f.id = kind(b[0]), binary.BigEndian.Uint64(b[1:])
	length, valid := int(binary.BigEndian.Uint16(b[9:])), false
	switch f.kind {
	case kindOpen, kindEnd, kindClose:
		valid = length == 0
	case kindData:
		valid = length > 0 && length <= maxPayload
	case kindCredit, kindReturn:
		valid = length == 4
	}
	if !valid {
		return f, 0, fmt.Errorf("%w: a frame of kind %d has %d bytes", errProtocol, f.kind, length)
	}
	if size = headerSize + length; len(b) < size {
		return f, 0, nil
	}
	f.payload = b[headerSize:size]
	return f, size, nil
}
