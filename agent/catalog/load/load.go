package load

import (
	"encoding/binary"
	"errors"
	"math"
	"time"
)

// ErrInvalid means that bytes are not a load.
var ErrInvalid = errors.New("not a load")

// Load says how busy a member is.
type Load struct {
	CPU         float64 // share of the whole machine in use, 0 to 1
	InFlight    int     // requests, tunnels and streams that have not ended
	RequestRate float64 // requests per second
	ErrorRate   float64 // of these, failed ones: status 5xx or no response
	Response    float64 // mean time of a response in seconds
}

// size is the length of the encoding: a format byte, CPU in 1/65535, requests in flight,
// both rates in 1/16 per second, and microseconds.
const (
	size   = 1 + 2 + 4 + 4 + 4 + 4
	format = 1
)

// MarshalBinary returns the encoding. Values out of range are replaced by the nearest
// possible ones.
func (l Load) MarshalBinary() ([]byte, error) {
	b := make([]byte, 0, size)
	b = append(b, format)
	b = binary.BigEndian.AppendUint16(b, uint16(math.Round(clamp(l.CPU, 1)*math.MaxUint16)))
	b = binary.BigEndian.AppendUint32(b, uint32(clamp(float64(l.InFlight), math.MaxUint32)))
	for _, v := range []float64{l.RequestRate * 16, l.ErrorRate * 16, l.Response * 1e6} {
		b = binary.BigEndian.AppendUint32(b, uint32(math.Round(clamp(v, math.MaxUint32))))
	}
	return b, nil
}

// UnmarshalBinary is the inverse of MarshalBinary; it returns ErrInvalid for
// anything else.
func (l *Load) UnmarshalBinary(b []byte) error {
	if len(b) != size || b[0] != format {
		return ErrInvalid
	}
	l.CPU = float64(binary.BigEndian.Uint16(b[1:])) / math.MaxUint16
	l.InFlight = int(binary.BigEndian.Uint32(b[3:]))
	l.RequestRate = float64(binary.BigEndian.Uint32(b[7:])) / 16
	l.ErrorRate = float64(binary.BigEndian.Uint32(b[11:])) / 16
	l.Response = float64(binary.BigEndian.Uint32(b[15:])) / 1e6
	return nil
}

func clamp(v, limit float64) float64 {
	if math.IsNaN(v) || v < 0 {
		return 0
	}
	return min(v, limit)
}

// Differs reports whether the change from a to b is large enough to be published.
func Differs(a, b Load) bool {
	return math.Abs(a.CPU-b.CPU) >= 0.04 ||
		far(float64(a.InFlight), float64(b.InFlight), 2) ||
		far(a.RequestRate, b.RequestRate, 1) ||
		far(a.ErrorRate, b.ErrorRate, 0.1) ||
		far(a.Response, b.Response, 0.02)
}

// far reports whether a and b differ by a tenth, and by at least least.
func far(a, b, least float64) bool {
	d := math.Abs(a - b)
	return d >= least && d >= 0.1*max(a, b)
}

// Average is an exponentially decaying average: a measurement counts half after one
// half-life.
type Average struct {
	HalfLife time.Duration

	value float64
	last  time.Time
}

// Add adds a measurement and returns the average.
func (a *Average) Add(v float64, now time.Time) float64 {
	if a.last.IsZero() || a.HalfLife <= 0 {
		a.value, a.last = v, now
		return v
	}
	if dt := now.Sub(a.last); dt > 0 {
		keep := math.Exp2(-float64(dt) / float64(a.HalfLife))
		a.value = keep*a.value + (1-keep)*v
		a.last = now
	}
	return a.value
}

// Value returns the average.
func (a *Average) Value() float64 { return a.value }
