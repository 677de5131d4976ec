package config

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"sync"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// declared has the options of a file by the name of their outermost block, "" for none, and by
// their path within it.
var declared = sync.OnceValue(func() map[string]map[string]option.Field {
	all := map[string]map[string]option.Field{"": {}}
	var add func(block, path string, t reflect.Type)
	add = func(block, path string, t reflect.Type) {
		for _, f := range option.Fields(t) {
			switch name := option.Join(path, f.Name); f.Kind {
			case option.Attribute:
				all[block][name] = f
			case option.Repeated:
				add(block, name, f.Type(t).Elem())
			case option.Labelled:
				all[name] = map[string]option.Field{}
				add(name, "", f.Type(t).Elem())
			}
		}
	}
	add("", "", reflect.TypeFor[file]())
	return all
})

// secrecy returns the mark of the option with a path such as service.shop.check[1].http.
func secrecy(name string) option.Secrecy {
	if before, rest, numbered := strings.Cut(name, "["); numbered {
		_, after, _ := strings.Cut(rest, "]")
		name = before + after
	}
	block, rest, _ := strings.Cut(name, ".")
	options, labelled := declared()[block]
	if !labelled {
		return declared()[""][name].Secret
	}
	for more := true; more; { // a label may have dots
		if _, rest, more = strings.Cut(rest, "."); options[rest].Secret != "" {
			return options[rest].Secret
		}
	}
	return ""
}

// Hide returns the text of an option's value without its secrets.
func Hide(name, text string) string { return secrecy(name).Hide(text) }

// show writes a value as a configuration file would, without its secrets.
func show(name string, value any) string {
	if dsn, ok := value.(DSN); ok {
		return option.Text(dsn) // it knows which parts are harmless
	}
	return Hide(name, option.Text(value))
}

// HideEntry returns the options of an entry without their secrets. It also hides what this version
// cannot read, such as the options of a later one.
func HideEntry(kind string, options json.RawMessage) json.RawMessage {
	var value any
	dec := json.NewDecoder(bytes.NewReader(options))
	if dec.UseNumber(); dec.Decode(&value) != nil {
		return nil
	}
	known, path := declared()[kind], ""
	if kind == KindSession {
		known, path = declared()[""], kind
	}
	text, _ := json.Marshal(hideBlock(known, path, value)) // it was read from JSON
	return text
}

// hideBlock hides the secrets in the value at a path of an entry.
func hideBlock(known map[string]option.Field, path string, value any) any {
	f, isOption := known[path]
	switch v := value.(type) {
	case map[string]any:
		for name := range v {
			if isOption { // a map, whose names are no secret
				v[name] = hideBlock(known, path, v[name])
			} else {
				v[name] = hideBlock(known, option.Join(path, name), v[name])
			}
		}
		return v
	case []any:
		for i := range v {
			v[i] = hideBlock(known, path, v[i])
		}
		return v
	case string:
		if isOption {
			return f.Secret.Hide(v)
		}
	}
	if isOption && f.Secret == "" {
		return value
	}
	return option.Hidden
}
