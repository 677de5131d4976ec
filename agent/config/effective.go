package config

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// Effective is one option as the agent runs with it.
type Effective struct {
	Option string
	Value  string // canonical form; secrets are hidden
	Origin string
}

// IsDefault reports whether the option is not set.
func (e Effective) IsDefault() bool { return e.Origin == defaultSource }

// Effective lists every option of the configuration, sorted, with the place
// that set it.
func (r Runtime) Effective() []Effective { return r.effective(show) }

// EffectiveWithSecrets is Effective with the secrets that entries can have, so that two
// configurations can be compared.
func (r Runtime) EffectiveWithSecrets() []Effective {
	return r.effective(func(_ string, value any) string { return option.Text(value) })
}

func (r Runtime) effective(text func(name string, value any) string) []Effective {
	blocks := serviceBlocks(r)
	for i := range blocks {
		blocks[i].Checks = r.Services[i].Checks
	}
	var out []Effective
	eachOption(reflect.ValueOf(file{r, blocks}), "", func(name string, value any) {
		at, set := r.Origins[name]
		if !set {
			at.Source = defaultSource
		}
		out = append(out, Effective{Option: name, Value: text(name, value), Origin: at.String()})
	})
	slices.SortFunc(out, func(a, b Effective) int { return cmp.Compare(a.Option, b.Option) })
	return out
}

// Masked returns the options of a running agent as operators may see them: in
// canonical form, secrets hidden. Blocks are listed by name.
func Masked(r Runtime) map[string]any {
	services, routes := []string{}, []string{}
	for _, s := range r.Services {
		services = append(services, s.ID)
	}
	for _, x := range r.Routes {
		routes = append(routes, x.Name)
	}
	r.Routes = nil
	out := plainOptions(r)
	out["service"], out["route"] = services, routes
	return out
}

// plainOptions returns the options of a struct by name, as JSON has them.
func plainOptions(options any) map[string]any {
	out := map[string]any{}
	eachOption(reflect.ValueOf(options), "", func(name string, value any) {
		text := show(name, value)
		var plain any
		if json.Unmarshal([]byte(text), &plain) != nil {
			plain = text // of a hidden secret
		}
		out[name] = plain
	})
	return out
}

// eachOption visits the options of a block and of the blocks in it.
func eachOption(block reflect.Value, path string, visit func(name string, value any)) {
	for _, f := range option.Fields(block.Type()) {
		field, name := f.In(block), option.Join(path, f.Name)
		if f.Kind == option.Attribute {
			visit(name, f.Value(block))
			continue
		}
		for i := range field.Len() {
			inner := nth(name, i)
			if f.Kind == option.Labelled {
				inner = option.Join(name, option.Label(field.Index(i)).String())
			}
			eachOption(field.Index(i), inner, visit)
		}
	}
}
