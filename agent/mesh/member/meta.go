package member

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// ErrInvalidMeta means that bytes are not the metadata of a member, or have an unknown
// format.
var ErrInvalidMeta = errors.New("not the metadata of a member")

// The sizes of the metadata. Gossip sends it with every message about a member, so it is
// small, and does not grow with the number of instances.
const (
	MetaSize      = 93 // bytes that MarshalBinary returns
	MaxVersionLen = 24 // maximum length of the software version

	metaFormat = 1
)

const (
	flagWitness  = 1 << 0
	flagLeaving  = 1 << 1
	flagDeparted = 1 << 2
	flagsKnown   = flagWitness | flagLeaving | flagDeparted
)

// Meta is what a member publishes about itself in each gossip message: its identity, its
// other ports, and what others need before they connect to it.
type Meta struct {
	Cluster   [16]byte // zero before there is a cluster
	ID        ID
	Boot      Boot
	RPCPort   uint16
	HTTPPort  uint16
	ProxyPort uint16
	RedisPort uint16 // 0: there is none for other machines
	Expect    uint16 // bootstrap_expect; 0: does not take part in bootstrapping
	Witness   bool   // it votes, and has no sessions
	Leaving   bool   // it hands over its slots to leave the cluster
	Departed  bool   // it has left: its end is not a failure
	Epoch     uint64 // not set any more: each change of Meta is gossiped to all, by all
	Version   string // of the software, at most MaxVersionLen bytes
	// Protocols takes the last two bytes of the room for Version. Agents of Protocol2 leave
	// them zero.
	Protocols Protocols
}

// MarshalBinary returns MetaSize bytes. It returns an error for an invalid id.
func (m Meta) MarshalBinary() ([]byte, error) {
	if _, err := ParseID(string(m.ID)); err != nil {
		return nil, fmt.Errorf("encode metadata: %w", err)
	}
	b := make([]byte, 0, MetaSize)
	b = append(b, metaFormat)
	b = append(b, m.Cluster[:]...)
	id := m.ID.Bytes()
	b = append(b, id[:]...)
	b = append(b, m.Boot[:]...)
	b = binary.BigEndian.AppendUint16(b, m.RPCPort)
	b = binary.BigEndian.AppendUint16(b, m.HTTPPort)
	b = binary.BigEndian.AppendUint16(b, m.ProxyPort)
	b = binary.BigEndian.AppendUint16(b, m.RedisPort)
	b = binary.BigEndian.AppendUint16(b, m.Expect)
	var flags byte
	for flag, on := range map[byte]bool{flagWitness: m.Witness, flagLeaving: m.Leaving, flagDeparted: m.Departed} {
		if on {
			flags |= flag
		}
	}
	b = append(b, flags)
	b = binary.BigEndian.AppendUint64(b, m.Epoch)
	var protocols []byte
	if m.Protocols != (Protocols{}) {
		protocols = []byte{byte(m.Protocols.Min), byte(m.Protocols.Max)}
	}
	room := MaxVersionLen - len(protocols)
	version := m.Version[:min(len(m.Version), room)]
	b = append(b, byte(len(version)))
	b = append(b, version...)
	b = append(b, make([]byte, room-len(version))...)
	return append(b, protocols...), nil
}

// UnmarshalBinary is the inverse of MarshalBinary. It ignores flags of newer versions, and
// returns ErrInvalidMeta for other bytes that no version writes.
func (m *Meta) UnmarshalBinary(b []byte) error {
	switch {
	case len(b) == 0:
		return fmt.Errorf("empty: %w", ErrInvalidMeta)
	case b[0] != metaFormat:
		return fmt.Errorf("format %d: %w", b[0], ErrInvalidMeta)
	case len(b) != MetaSize:
		return fmt.Errorf("%d bytes: %w", len(b), ErrInvalidMeta)
	}
	var v Meta
	b = b[1:]
	copy(v.Cluster[:], b[:16])
	v.ID = IDFromBytes([16]byte(b[16:32]))
	copy(v.Boot[:], b[32:48])
	b = b[48:]
	v.RPCPort = binary.BigEndian.Uint16(b)
	v.HTTPPort = binary.BigEndian.Uint16(b[2:])
	v.ProxyPort = binary.BigEndian.Uint16(b[4:])
	v.RedisPort = binary.BigEndian.Uint16(b[6:])
	v.Expect = binary.BigEndian.Uint16(b[8:])
	flags := b[10] & flagsKnown
	v.Witness = flags&flagWitness != 0
	v.Leaving = flags&flagLeaving != 0
	v.Departed = flags&flagDeparted != 0
	v.Epoch = binary.BigEndian.Uint64(b[11:])
	n := int(b[19])
	if n > MaxVersionLen {
		return fmt.Errorf("version of %d bytes: %w", n, ErrInvalidMeta)
	}
	v.Version = string(b[20 : 20+n])
	if rest := b[20+n:]; len(rest) >= 2 {
		v.Protocols = Protocols{Min: Protocol(rest[len(rest)-2]), Max: Protocol(rest[len(rest)-1])}
	}
	*m = v
	return nil
}
