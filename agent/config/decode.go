package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api/textfile"
)

// decoder reads one file into the options of a loader.
type decoder struct {
	*loader
	name  string
	text  []byte
	meter meter

	blocks int // that were read
	before int // problems of other sources
}

const (
	maxBlocks   = 100_000 // and sections of a file
	maxLabelled = 20_000  // routes, and services, of all files
)

// decode reads one file. The format follows the suffix; a file of another name
// is JSON if its first character is a brace, else HCL.
func (l *loader) decode(name string, text []byte) {
	l.source = Origins{}
	d := &decoder{loader: l, name: name, text: text, before: len(l.problems) + len(l.unread)}
	var parsed *hcl.File
	var diags hcl.Diagnostics
	var p *Problem
	if isJSON(name, text) {
		parsed, d.text, diags, p = parseJSON(name, text)
	} else {
		parsed, diags, p = parseHCL(name, text)
	}
	// HCL's parser skips such bytes in comments; that for JSON would replace them silently.
	if !utf8.Valid(text) && (diags.HasErrors() || isJSON(name, text)) {
		p = problemAt(textfile.FirstInvalid(text), "is not UTF-8, but perhaps Windows-1252 or Latin-1: save the file as UTF-8")
	}
	if p != nil {
		p.Source = name
		l.problems = append(l.problems, *p)
		return
	}
	for _, diag := range diags {
		if at := diag.Subject; at != nil && pasted(at.SliceBytes(d.text)) != "" { // the other errors follow from it
			l.problems = append(l.problems, Problem{Origin: d.origin(*at), Rule: pasted(at.SliceBytes(d.text))})
			return
		}
	}
	d.report("", diags)
	if parsed != nil && parsed.Body != nil && !diags.HasErrors() {
		root := reflect.ValueOf(&l.file).Elem()
		d.body(parsed.Body, root, option.Fields(root.Type()), "", "")
		option.Respell(root)
	}
}

func isJSON(name string, text []byte) bool {
	switch filepath.Ext(name) {
	case ".json":
		return true
	case ".hcl":
		return false
	}
	return bytes.HasPrefix(bytes.TrimSpace(text), []byte("{"))
}

// jsonProblem finds the first place where a text is not JSON: HCL's parser names a later one.
// What is missing belongs behind the last part that could be read; a wrong character has its own line.
func jsonProblem(text []byte) *Problem {
	var syntax *json.SyntaxError
	var value json.RawMessage
	if !errors.As(json.Unmarshal(text, &value), &syntax) {
		return nil
	}
	rule := syntax.Error()
	read, next := text[:syntax.Offset], byte(0)
	if !strings.HasPrefix(rule, "unexpected end") {
		read, next = read[:len(read)-1], read[len(read)-1]
	}
	untilNext := read
	read = bytes.TrimRight(read, " \t\r\n")
	afterValue := strings.Contains(rule, " after object key:value pair") || strings.Contains(rule, " after array element")
	switch {
	case strings.HasPrefix(rule, "unexpected end"):
	case pasted(text[len(untilNext):]) != "":
		read, rule = untilNext, pasted(text[len(untilNext):])
	case next == '/' || next == '#':
		read, rule = untilNext, rule+"; JSON has no comments"
	case strings.Contains(rule, " after top-level value"):
		read, rule = untilNext, "there is text after the document's closing brace"
	case afterValue && next != '}' && next != ']':
		rule = "a comma is missing after the last value in this line"
	case bytes.HasSuffix(read, []byte(",")) && (next == '}' || next == ']'):
		rule = "remove the last comma in this line: no value follows it"
	default:
		read = untilNext
	}
	return &Problem{Origin: Origin{Line: 1 + bytes.Count(read, []byte("\n"))}, Rule: "is not JSON: " + rule}
}

// pasted names the character that text begins with, if it is one that web pages and word processors
// put in place of a plain one.
func pasted(text []byte) string {
	switch r, _ := utf8.DecodeRune(text); {
	case r < utf8.RuneSelf:
	case unicode.In(r, unicode.Zs, unicode.Cf):
		return fmt.Sprintf("has a no-break or invisible space (%U): replace it with a plain one", r)
	case unicode.Is(unicode.Quotation_Mark, r):
		return fmt.Sprintf(`has a typographic quote (%c): replace it with "`, r)
	}
	return ""
}

// schemaOf returns the options of a section by name, and the schema with which HCL's parser reads them.
func schemaOf(fields []option.Field, prefix string) (map[string]option.Field, *hcl.BodySchema) {
	schema := &hcl.BodySchema{}
	here := map[string]option.Field{}
	sections := map[string]bool{}
	for _, f := range fields {
		rest, ok := strings.CutPrefix(f.Name, prefix)
		if !ok {
			continue
		}
		name, _, isSection := strings.Cut(rest, ".")
		if isSection {
			if !sections[name] {
				sections[name] = true
				schema.Blocks = append(schema.Blocks, hcl.BlockHeaderSchema{Type: name})
			}
			continue
		}
		here[name] = f
		switch f.Kind {
		case option.Attribute:
			schema.Attributes = append(schema.Attributes, hcl.AttributeSchema{Name: name})
		case option.Labelled:
			schema.Blocks = append(schema.Blocks, hcl.BlockHeaderSchema{Type: name, LabelNames: []string{"name"}})
		case option.Repeated:
			schema.Blocks = append(schema.Blocks, hcl.BlockHeaderSchema{Type: name})
		}
	}
	return here, schema
}

// body reads a section or block. Prefix is the section's path within the block v,
// path its path within the file.
func (d *decoder) body(body hcl.Body, v reflect.Value, fields []option.Field, prefix, path string) {
	here, schema := schemaOf(fields, prefix)
	content, diags := body.Content(schema)
	d.report(path, diags)
	if content == nil {
		return
	}
	for name, attr := range content.Attributes {
		d.value(attr, here[name], here[name].In(v), option.Join(path, name))
	}
	for _, block := range content.Blocks {
		if d.blocks++; d.blocks == maxBlocks+1 {
			d.problems = append(d.problems, Problem{Origin: d.origin(block.DefRange), Rule: fmt.Sprintf("has more than %d blocks", maxBlocks)})
		}
		if d.hasGivenUp() {
			return
		}
		at := option.Join(path, block.Type)
		f, isBlock := here[block.Type]
		switch {
		case !isBlock:
			if d.isFirst(at, block) {
				d.body(block.Body, v, fields, prefix+block.Type+".", at)
			}
		case f.Kind == option.Labelled:
			d.labelled(block, f.In(v), option.Join(at, block.Labels[0]))
		default:
			list := f.In(v)
			if _, more := d.source[nth(at, 0)]; !more {
				list.SetZero() // blocks without a label replace those of earlier files
			}
			at = nth(at, list.Len())
			d.isFirst(at, block)
			into := d.appendBlock(list)
			d.body(block.Body, into, option.Fields(into.Type()), "", at)
		}
	}
}

// labelled reads a block into the one of its name in a list, or into a new one.
func (d *decoder) labelled(block *hcl.Block, list reflect.Value, path string) {
	_, known := d.origins[path]
	if !d.isFirst(path, block) {
		return
	}
	var into reflect.Value
	switch {
	case known:
		into = d.blockIn(list, block.Labels[0])
	case list.Len() >= maxLabelled:
		d.problems = append(d.problems, Problem{Origin: d.origin(block.DefRange), Rule: fmt.Sprintf("has more than %d %s blocks", maxLabelled, block.Type)})
		d.blocks = maxBlocks + 1
		return
	default:
		into = d.appendBlock(list)
		option.Label(into).SetString(block.Labels[0])
	}
	d.body(block.Body, into, option.Fields(into.Type()), "", path)
}

// hasGivenUp reports whether the rest of the file is skipped. A problem says why.
func (d *decoder) hasGivenUp() bool {
	return d.blocks > maxBlocks || d.meter.spent > maxComputed || len(d.problems)+len(d.unread)-d.before >= maxProblems
}

// isFirst records where a block is, and reports one that is given twice in a file.
func (d *decoder) isFirst(path string, block *hcl.Block) bool {
	at := d.origin(block.DefRange)
	if first, again := d.source[path]; again {
		d.problems = append(d.problems, Problem{Origin: at, Option: path, Rule: "is given twice in one file, first in line " + fmt.Sprint(first.Line)})
		return false
	}
	d.origins[path], d.source[path] = at, at
	return true
}

func (d *decoder) value(attr *hcl.Attribute, f option.Field, field reflect.Value, path string) {
	if d.hasGivenUp() {
		return
	}
	value, diags, err := d.meter.evaluate(attr.Expr)
	if errors.Is(err, errNumber) && field.Kind() == reflect.Int {
		err = errors.New("must be a whole number")
	}
	if err != nil {
		d.problems = append(d.problems, Problem{Origin: d.origin(attr.NameRange), Option: path, Value: Hide(path, d.shown(attr)), Rule: err.Error()})
		return
	}
	if diags.HasErrors() {
		d.report(path, diags)
		return
	}
	at, shown := d.origin(attr.NameRange), d.shown(attr)
	texts, rule := textsFor(f, field.Type(), value)
	if rule != "" {
		d.unread[path] = Problem{Origin: at, Option: path, Value: Hide(path, shown), Rule: rule}
		return
	}
	d.assign(field, path, shown, at, texts...)
}

// shown returns the value of an option as it is written.
func (d *decoder) shown(attr *hcl.Attribute) string {
	return oneLine(string(attr.Expr.Range().SliceBytes(d.text)))
}

// texts returns a value as text, as for a flag.
func texts(value cty.Value, list bool) (out []string, rule string) {
	if value.IsNull() {
		return nil, "must not be null; remove the option to use the default"
	}
	if text, ok := scalarText(value); ok {
		return []string{text}, ""
	}
	if !list {
		return nil, "must be a single value, not a list or an object"
	}
	const form = `must be a list of texts, as in ["a", "b"]`
	if !value.Type().IsTupleType() {
		return nil, form
	}
	for it := value.ElementIterator(); it.Next(); {
		_, item := it.Element()
		text, ok := scalarText(item)
		if !ok {
			return nil, form
		}
		out = append(out, text)
	}
	return out, ""
}

func scalarText(value cty.Value) (string, bool) {
	switch {
	case value.IsNull() || !value.IsKnown():
		return "", false
	case value.Type() == cty.String:
		return value.AsString(), true
	case value.Type() == cty.Number:
		if n, accuracy := value.AsBigFloat().Int64(); accuracy == big.Exact && n != 0 { // Text is slow
			return strconv.FormatInt(n, 10), true
		}
		return value.AsBigFloat().Text('f', -1), true
	case value.Type() == cty.Bool:
		return fmt.Sprint(value.True()), true
	}
	return "", false
}

func (d *decoder) origin(r hcl.Range) Origin { return Origin{Source: d.name, Line: r.Start.Line} }

// unquoted are the beginnings of the parser's messages about a text without quotes.
var unquoted = []string{"Invalid expression", "Variables not allowed", "Invalid number literal", "Missing newline after argument", "Invalid single-argument block definition: A single-line block"}

// report turns the parser's diagnostics into problems. Where the parser points
// at a name that is not expected, that name is the option.
func (d *decoder) report(path string, diags hcl.Diagnostics) {
	for _, diag := range diags[:min(len(diags), maxProblems)] {
		p := Problem{Origin: Origin{Source: d.name}, Option: path, Rule: oneLine(diag.Summary + ": " + diag.Detail)}
		if slices.ContainsFunc(unquoted, func(s string) bool { return strings.HasPrefix(p.Rule, s) }) {
			p.Rule += ` Text needs quotes, as in node_name = "web1".`
		}
		if strings.HasPrefix(p.Rule, "Invalid escape sequence") {
			p.Rule += ` Write a backslash twice, as in "\\.css$".`
		}
		if diag.Subject != nil {
			p.Origin.Line = diag.Subject.Start.Line
			if name := strings.Trim(string(diag.Subject.SliceBytes(d.text)), `"`); option.IsName(name) && secrecy(path) == "" {
				p.Option = option.Join(path, name)
				if near := d.meantBy(path, name); near != "" {
					p.Rule, _, _ = strings.Cut(p.Rule, " Did you mean")
					p.Rule += " Did you mean " + near + "?"
				}
			}
		}
		d.problems = append(d.problems, p)
	}
}

// consulNames maps options of Consul to those with the same purpose.
var consulNames = map[string]string{
	"bind_addr": "bind", "advertise_addr": "advertise", "client_addr": "client", "start_join": "join", "bootstrap": "bootstrap_expect",
}

// nginxNames maps directives of nginx to the options of a route with the same purpose.
var nginxNames = map[string]string{
	"server_name": "host", "proxy_pass": "service", "fastcgi_pass": "service", "return": "respond", "add_header": "headers.response",
	"root": "files.root", "alias": "files.try", "expires": "files.max_age", "try_files": "files.try or files.fallback",
	"auth_basic": "basic_auth", "auth_basic_user_file": "basic_auth", "auth_request": "forward_auth", "limit_req": "rate_limit",
}

// meantBy returns the option for which an unknown name in a block probably stands, or "".
func (l *loader) meantBy(block, name string) string {
	switch {
	case block == "":
		return cmp.Or(consulNames[name], l.inSection(name))
	case strings.HasPrefix(block, "route."):
		return nginxNames[name]
	}
	return ""
}

// inSection returns the option of this name if exactly one section has it, else "".
func (l *loader) inSection(name string) (found string) {
	for _, f := range option.Fields(reflect.TypeFor[file]()) {
		if strings.HasSuffix(f.Name, "."+name) {
			if found != "" {
				return ""
			}
			found = f.Name
		}
	}
	return found
}

// nth names one of several blocks without a label, counting from 1.
func nth(path string, index int) string { return fmt.Sprintf("%s[%d]", path, index+1) }

func oneLine(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	if r := []rune(s); len(r) > 400 {
		return string(r[:400]) + "…"
	}
	return s
}
