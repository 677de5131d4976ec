package option

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rondel-project/rondel/api/unit"
)

// Set stores text in the field of an option. Values from all sources pass
// through here. The error says what would be right.
func Set(field reflect.Value, text string) error {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return errors.New("must be UTF-8 text without zero bytes")
	}
	if field.Kind() == reflect.Slice {
		return SetList(field, Split(text))
	}
	out := reflect.New(field.Type()).Elem()
	if err := parse(out, text); err != nil {
		return err
	}
	field.Set(out)
	return nil
}

// SetList stores texts in the field of an option that is a list.
func SetList(field reflect.Value, texts []string) error {
	out := reflect.MakeSlice(field.Type(), len(texts), len(texts))
	for i, text := range texts {
		if err := parse(out.Index(i), text); err != nil {
			return &ItemError{Item: text, Err: err}
		}
	}
	field.Set(out)
	return nil
}

// ItemError is an error about one item of a list.
type ItemError struct {
	Item string
	Err  error
}

func (e *ItemError) Error() string { return e.Err.Error() }

func parse(out reflect.Value, text string) error {
	if u, ok := out.Addr().Interface().(encoding.TextUnmarshaler); ok && !isDuration(out.Type()) {
		return u.UnmarshalText([]byte(text))
	}
	switch out.Kind() {
	case reflect.Pointer:
		out.Set(reflect.New(out.Type().Elem()))
		return parse(out.Elem(), text)
	case reflect.String:
		out.SetString(text)
	case reflect.Bool:
		on, err := unit.ParseBool(text)
		out.SetBool(on)
		return err
	case reflect.Int:
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if err != nil {
			return errors.New("must be a whole number")
		}
		out.SetInt(n)
	case reflect.Int64: // a duration or a size
		n, err := quantity(out.Type(), text)
		if err != nil {
			return err
		}
		out.SetInt(n)
	default:
		panic("no option can have the type " + out.Type().String())
	}
	return nil
}

func quantity(t reflect.Type, text string) (int64, error) {
	if isDuration(t) {
		d, err := unit.ParseDuration(text)
		return int64(d), err
	}
	return unit.ParseSize(text)
}

// Split reads a comma separated list; an empty text is an empty list.
func Split(text string) []string {
	out := []string{}
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			out = append(out, item)
		}
	}
	return out
}

// Text writes the value of an option as a configuration file would.
func Text(value any) string {
	v := reflect.ValueOf(value)
	switch {
	case !v.IsValid():
		return ""
	case v.Kind() == reflect.Pointer:
		if v.IsNil() {
			return ""
		}
		return Text(v.Elem().Interface())
	case isDuration(v.Type()):
		return strconv.Quote(unit.FormatDuration(time.Duration(v.Int())))
	case v.Kind() == reflect.Int64:
		return strconv.Quote(unit.FormatSize(v.Int()))
	case v.Kind() == reflect.Slice && v.Len() == 0:
		return "[]"
	}
	if valid, ok := value.(interface{ IsValid() bool }); ok && !valid.IsValid() {
		return `""`
	}
	if s, ok := value.(fmt.Stringer); ok {
		return strconv.Quote(s.String())
	}
	text, err := json.Marshal(value)
	if err != nil {
		return err.Error()
	}
	return string(text)
}
