package config

import (
	"encoding/json"
	"errors"
	"strconv"
	"strings"
)

// Databases is a list of Redis databases, with one bit for each so that it can be compared.
type Databases uint16

const databases = 16

// UnmarshalText reads numbers with commas or spaces between them, also in brackets.
func (d *Databases) UnmarshalText(text []byte) error {
	*d = 0
	for _, word := range strings.FieldsFunc(string(text), func(r rune) bool { return strings.ContainsRune("[], ", r) }) {
		db, err := strconv.ParseUint(word, 10, 8)
		if err != nil || db >= databases {
			return errors.New("must be a list of databases from 0 to 15, as in [1]")
		}
		*d |= 1 << db
	}
	return nil
}

// List returns the numbers in order.
func (d Databases) List() []int {
	list := []int{}
	for db := range databases {
		if d>>db&1 != 0 {
			list = append(list, db)
		}
	}
	return list
}

// MarshalJSON writes the list.
func (d Databases) MarshalJSON() ([]byte, error) { return json.Marshal(d.List()) }

// UnmarshalJSON reads what MarshalJSON has written.
func (d *Databases) UnmarshalJSON(text []byte) error { return d.UnmarshalText(text) }
