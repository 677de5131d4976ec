package gorilla

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"unicode/utf8"
)

const (
	// others is the key of one value that holds all those that cannot be attributes of their own.
	others = "(others)"

	// maxKey leaves room for the session's name in the 1024 bytes of an attribute's name.
	maxKey = 768
)

// pack returns values by strings. Those with other keys, and nil, go into others.
func pack(values map[any]any) (map[string]any, error) {
	named, rest := map[string]any{}, map[any]any{}
	for key, value := range values {
		if name, ok := key.(string); ok && name != others && len(name) <= maxKey && utf8.ValidString(name) && value != nil {
			named[name] = value
		} else {
			rest[key] = value
		}
	}
	if len(rest) > 0 {
		var b bytes.Buffer
		if err := gob.NewEncoder(&b).Encode(rest); err != nil {
			return nil, fmt.Errorf("encode the session's values: %w", err)
		}
		named[others] = b.Bytes()
	}
	return named, nil
}

// unpack adds a result of pack to values.
func unpack(named map[string]any, values map[any]any) error {
	rest, packed := named[others].([]byte)
	if packed {
		if err := gob.NewDecoder(bytes.NewReader(rest)).Decode(&values); err != nil {
			return fmt.Errorf("decode the session's values: %w", err)
		}
	}
	for name, value := range named {
		if name != others || !packed {
			values[name] = value
		}
	}
	return nil
}
