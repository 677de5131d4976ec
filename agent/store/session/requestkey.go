package session

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"

	"github.com/rondel-project/rondel/agent/ring"
)

// RequestKey names a request of the proxy in a way that a visitor cannot forge. It is eight random bytes and eight
// zeros, encrypted as one block of AES and written in hex. An HMAC would cost each request ten times as much.
type RequestKey [2 * aes.BlockSize]byte

func newRequestCipher(key ring.Key) cipher.Block {
	secret := sha256.Sum256(append([]byte("request key"), key.Secret[:]...))
	block, _ := aes.NewCipher(secret[:]) // the size is valid
	return block
}

// NewRequestKey fills in a new key. The keyring must not be empty.
func (k *Keyring) NewRequestKey(key *RequestKey) {
	block := key[aes.BlockSize:] // a variable would escape to the heap
	binary.BigEndian.PutUint64(block, rand.Uint64())
	clear(block[8:])
	k.requests.Encrypt(block, block)
	encrypted := [aes.BlockSize]byte(block)
	hex.Encode(key[:], encrypted[:])
}

// IsRequestKey reports whether a member of this cluster has made a key.
func (k *Keyring) IsRequestKey(text string) bool {
	block, err := hex.DecodeString(text)
	if err != nil || len(block) != aes.BlockSize || k.Empty() {
		return false
	}
	k.requests.Decrypt(block, block)
	return binary.BigEndian.Uint64(block[8:]) == 0
}
