package tmpl

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// A template is a text in which these marks, and those of captures such as "${1}", stand for parts of the client's request.
const (
	Path   = "${path}"
	Rest   = "${rest}" // what follows the zone's prefix
	Query  = "${query}"
	IsArgs = "${is_args}"
	Target = "${target}"
	Host   = "${host}"
	Scheme = "${scheme}"

	HostHeader = "${http_host}" // with its port, and in the client's case
)

// RepeatedCapture is the name of an unknown variable that stands for one of a pattern's DoubtfulCaptures.
const RepeatedCapture = "0_repeated"

// ReplacedCapture is the name of an unknown variable that stands for a capture which a later expression may have replaced.
const ReplacedCapture = "0_replaced"

// HostCapture is the name of one that stands for a part of a host that no server_name lists.
const HostCapture = "0_host"

// Unknown returns the mark for a variable that routes do not have.
func Unknown(name string) string { return "${?" + name + "}" }

// UnknownName returns the variable that is all of a template, if routes do not have it, or else "".
func UnknownName(template string) string {
	name := strings.TrimSuffix(strings.TrimPrefix(template, "${?"), "}")
	if template != Unknown(name) || strings.Contains(name, "}") {
		return ""
	}
	return name
}

// Uncertain returns the template for a variable that may have been set, so that not even its map says what it is.
func Uncertain(name string) string { return Unknown(name) + Unknown("") }

func IsUnknown(template string) bool { return strings.Contains(template, "${?") }

func IsFixed(template string) bool { return !strings.Contains(template, "${") }

var (
	Variable = regexp.MustCompile(`\$(\d|\w+|\{\w+\})`)
	PathMark = regexp.MustCompile(`\$\{(path|rest|\d+)\}`)
	Mark     = regexp.MustCompile(`\$\{\??(\w*)\}?`)
)

// UsualName returns one name for the variables and marks that mean the same.
func UsualName(written string) string {
	name := NameOf(written)
	return cmp.Or(map[string]string{
		"path": "uri", "rest": "uri", "document_uri": "uri", "fastcgi_script_name": "uri", "query": "args", "query_string": "args", "target": "request_uri",
	}[name], name)
}

// IsOfPath reports whether a template has only the marks that a candidate or a rewrite can have.
func IsOfPath(template string) bool { return IsFixed(PathMark.ReplaceAllString(template, "")) }

var Capture = regexp.MustCompile(`\$\{\d+\}`)

// LastVariable returns the name of the variable with which a text ends, or "".
func LastVariable(text string) string {
	all := Variable.FindAllString(text, -1)
	if all == nil || !strings.HasSuffix(text, all[len(all)-1]) {
		return ""
	}
	return NameOf(all[len(all)-1])
}

func NamesIn(text string) (names []string) {
	for _, written := range Variable.FindAllString(text, -1) {
		names = append(names, NameOf(written))
	}
	return names
}

func IsCapture(name string) bool {
	_, err := strconv.Atoi(name)
	return err == nil
}

var FirstCapture = regexp.MustCompile(`^\$\{(\d+)\}`)

func NameOf(variable string) string { return strings.ToLower(strings.Trim(variable, "${}")) }

func LostCapture(n int) string { return Unknown(strconv.Itoa(n)) }
