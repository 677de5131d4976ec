package session

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
)

// WithSeals returns a keyring whose new ids need a Seal. The id itself says so, or a visitor could cut the seal off.
func (k *Keyring) WithSeals() *Keyring {
	sealing := *k
	sealing.flags = idSealed
	return &sealing
}

// Seal returns a text that ties a verified id to the place of its cookie, or "" if the id needs none. It depends on
// the key that has signed the id, so it stays valid for as long as the id does.
func (k *Keyring) Seal(id ID, place string) string {
	var b [idRaw]byte
	if _, err := idText.Decode(b[:], []byte(id[:IDLen])); err != nil || binary.BigEndian.Uint16(b[2:])&idSealed == 0 {
		return ""
	}
	var signer *idKey
	for i := range k.keys { // the signature matters only if two clusters have given one number to their keys
		if key := &k.keys[i]; key.id == b[1] && (signer == nil || key.hasSigned(&b)) {
			signer = key
		}
	}
	if signer == nil { // a restore has just dropped it
		return "invalid"
	}
	m := signer.macs.Get().(hash.Hash)
	defer signer.macs.Put(m)
	m.Reset()
	m.Write([]byte("seal" + string(id) + place))
	var sum [sha256.Size]byte
	return idText.EncodeToString(m.Sum(sum[:0])[:9])
}
