package debug

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/term"
)

const hidden = "(hidden)"

var (
	// harmlessValue matches switches, numbers, durations, sizes and empty values.
	harmlessValue = regexp.MustCompile(`^(true|false|\d+|""|\[\]|"([\d.]+(h|m|s|ms|%|[KMGT]?i?B))+")$`)
	// harmlessOptions are the last words of options with choices, names, addresses and paths.
	harmlessOptions = strings.Fields(`
		anonymous backend balance compress durability eviction fallback follow format fsync healthy level merge method mode on partition
		group prefer profile protocol proxy query scheme secure site statuses transactions version warning
		cookie domain host hosts name service zone
		address advertise allow bind client from gossip http https join proxies rpc tcp
		config dir file page path root scripts socket`)

	// scriptOutput matches a log line with what an application has written.
	scriptOutput = regexp.MustCompile(`(?m)((?:script wrote to its error output|FastCGI response is invalid): instance=\S+).*$`)

	login = regexp.MustCompile(`//[^\s"]*@`)
	query = regexp.MustCompile(`(/[^\s"?]*\?)[^\s"]+`)
)

// filter removes what may be secret from text.
type filter struct{ values *strings.Replacer }

// newFilter hides the values of options that are not known to be harmless, in place. The filter
// removes those that errors quote from all other text.
func newFilter(options []api.ConfigOption, instances []api.Service) filter {
	var pairs []string
	for i, o := range options {
		word := o.Option[strings.LastIndexAny(o.Option, "._")+1:]
		if o.Origin == "default" || harmlessValue.MatchString(o.Value) || slices.Contains(harmlessOptions, word) {
			continue
		}
		options[i].Value = hidden
		// Some collectors and CAs have the API key in the path of their URL.
		if _, rest, isURL := strings.Cut(strings.Trim(o.Value, `"`), "://"); isURL && strings.HasPrefix(o.Value, `"http`) && strings.Contains(rest, "/") {
			pairs = append(pairs, rest[strings.LastIndex(rest, "@")+1:], hidden)
		}
	}
	for _, s := range instances {
		for _, c := range s.Checks {
			if quoted := strconv.Quote(c.Contains); c.Contains != "" {
				inLog := strconv.Quote(quoted)
				pairs = append(pairs, quoted, hidden, inLog[1:len(inLog)-1], hidden)
			}
		}
	}
	return filter{strings.NewReplacer(pairs...)}
}

func (f filter) text(s string) string {
	s = scriptOutput.ReplaceAllString(s, "${1} "+hidden)
	s = login.ReplaceAllString(f.values.Replace(s), "//hidden@")
	return query.ReplaceAllString(s, "${1}"+hidden)
}

// document returns a value as filtered JSON.
func (f filter) document(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	var plain any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&plain); err != nil {
		return nil, err
	}
	text, err = json.MarshalIndent(f.walk(plain), "", "  ")
	return term.EscapeControls(text), err
}

func (f filter) walk(value any) any {
	switch v := value.(type) {
	case string:
		return f.text(v)
	case []any:
		for i := range v {
			v[i] = f.walk(v[i])
		}
	case map[string]any:
		// These repeat options.
		delete(v, "Config")
		delete(v, "Contains")
		if _, ofInstance := v["Tags"].([]any); ofInstance {
			delete(v, "Tags")
		}
		for key := range v {
			v[key] = f.walk(v[key])
		}
	}
	return value
}
