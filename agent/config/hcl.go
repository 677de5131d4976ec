package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// HCL returns an entry as a block of a file, which ParseEntries reads.
func (e Entry) HCL() (string, error) {
	var options map[string]any
	dec := json.NewDecoder(bytes.NewReader(e.Options))
	dec.UseNumber()
	if err := dec.Decode(&options); err != nil {
		return "", fmt.Errorf("options of %s %s: %w", e.Kind, e.Name, err)
	}
	head := e.Kind
	if e.Kind != KindSession {
		head += " " + literal(e.Name)
	}
	var b strings.Builder
	writeBlock(&b, "", head, options)
	return b.String(), nil
}

// writeBlock writes a block, attributes before the blocks in it.
func writeBlock(b *strings.Builder, indent, head string, options map[string]any) {
	if len(options) == 0 {
		b.WriteString(indent + head + " {}\n")
		return
	}
	b.WriteString(indent + head + " {\n")
	width, attributes, blocks := 0, [][2]string{}, []func(){}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		add := func(value string) {
			width, attributes = max(width, len(name)), append(attributes, [2]string{name, value})
		}
		block := func(options map[string]any) {
			blocks = append(blocks, func() { writeBlock(b, indent+"  ", name, options) })
		}
		switch v := options[name].(type) {
		case map[string]any:
			if isMap(head, name) {
				add(mapLiteral(v))
			} else {
				block(v)
			}
		case []any:
			if len(v) > 0 {
				if _, repeated := v[0].(map[string]any); repeated {
					for _, inner := range v {
						options, _ := inner.(map[string]any)
						block(options)
					}
					continue
				}
			}
			items := make([]string, len(v))
			for i := range v {
				items[i] = literal(v[i])
			}
			add("[" + strings.Join(items, ", ") + "]")
		default:
			add(literal(v))
		}
	}
	for _, a := range attributes {
		fmt.Fprintf(b, "%s  %-*s = %s\n", indent, width, a[0], a[1])
	}
	for _, block := range blocks {
		block()
	}
	b.WriteString(indent + "}\n")
}

// literal writes a value; in HCL's strings "${" and "%{" begin a template.
func literal(v any) string {
	if n, ok := v.(json.Number); ok {
		return n.String()
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return `""`
	}
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(strings.TrimSpace(b.String()))
}
