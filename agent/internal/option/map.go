package option

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
)

// MapRule is the rule for the value of a Map.
const MapRule = `must be names with texts, as in { "Name" = "value" }`

// Map is an option of names with values. As one text, in a variable, it is a JSON object.
type Map map[string]string

// UnmarshalText reads a JSON object of strings.
func (m *Map) UnmarshalText(text []byte) error {
	if json.Unmarshal(text, (*map[string]string)(m)) != nil {
		return errors.New(MapRule)
	}
	return nil
}

// MarshalJSON writes an object, also for nil.
func (m Map) MarshalJSON() ([]byte, error) {
	if m == nil {
		return []byte("{}"), nil
	}
	return json.Marshal(map[string]string(m))
}

// Names returns the names, sorted.
func (m Map) Names() []string { return slices.Sorted(maps.Keys(m)) }
