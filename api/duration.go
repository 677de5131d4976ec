package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/api/unit"
)

// ErrDuration means that a text is not a valid duration.
var ErrDuration = errors.New("not a duration")

// Duration is a time with a unit, like "30m" or "1h30m". A number without a unit is an
// error, because it is not clear whether it means seconds or milliseconds.
type Duration time.Duration

// ParseDuration reads a duration from 0 to ten years, as the agent's configuration does.
func ParseDuration(s string) (Duration, error) {
	d, err := unit.ParseDuration(s)
	if err != nil {
		return 0, fmt.Errorf("%.40q: %w: %w", s, ErrDuration, err)
	}
	return Duration(d), nil
}

// String returns the shortest usual form: "30m", not "30m0s".
func (d Duration) String() string { return unit.FormatDuration(time.Duration(d)) }

// Std returns d as the standard library's type.
func (d Duration) Std() time.Duration { return time.Duration(d) }

// MarshalText returns the form that [ParseDuration] reads.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalJSON accepts only a string with a unit.
func (d *Duration) UnmarshalJSON(b []byte) (err error) {
	var s string
	if json.Unmarshal(b, &s) != nil {
		s = string(b) // often a number, which has no unit
	}
	*d, err = ParseDuration(s)
	return err
}
