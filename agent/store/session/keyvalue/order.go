package keyvalue

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/cespare/xxhash/v2"
)

// Order is an order of a key's fields: by Order.Key, and then by name.
type Order uint8

// The orders.
const (
	ByName  Order = iota
	ByScore       // for a sorted set, whose values are scores
	ByHash        // for HSCAN and its like: a number tells where to continue, whatever was added or removed
)

// Key returns the number by which the order sorts a field.
func (o Order) Key(name string, value []byte) uint64 {
	switch o {
	case ByScore:
		score, err := strconv.ParseFloat(string(value), 64)
		if err != nil || math.IsNaN(score) { // an import may bring any value
			score = 0
		}
		return ScoreKey(score)
	case ByHash:
		return xxhash.Sum64String(name) >> 11 // some clients keep a cursor in a double
	default:
		var prefix [8]byte
		copy(prefix[:], name)
		return binary.BigEndian.Uint64(prefix[:])
	}
}

const signBit = 1 << 63

// ScoreKey returns the key of a score in ByScore.
func ScoreKey(score float64) uint64 {
	if score < 0 {
		return ^math.Float64bits(score)
	}
	return math.Float64bits(score) | signBit // the same for -0
}

// Item is a field with its key in an order.
type Item struct {
	Key   uint64
	Name  string
	Value []byte
}

// Score returns the score of an item of ByScore.
func (x Item) Score() float64 {
	if x.Key&signBit == 0 {
		return math.Float64frombits(^x.Key)
	}
	return math.Float64frombits(x.Key &^ signBit)
}
