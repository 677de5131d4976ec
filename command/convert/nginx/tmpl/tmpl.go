package tmpl

import (
	"cmp"
	"regexp"
	"slices"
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

// These are the names of unknown variables that stand for a capture.
const (
	RepeatedCapture = "0_repeated" // one of a pattern's DoubtfulCaptures
	ReplacedCapture = "0_replaced" // one that a later expression may have replaced
	HostCapture     = "0_host"     // a part of a host that no server_name lists
)

// Variable and Numbered find variables in a text of nginx. The others find marks in a template.
var (
	Variable     = regexp.MustCompile(`\$(\d|\w+|\{\w+\})`)
	Numbered     = regexp.MustCompile(`\$[1-9]`)
	Mark         = regexp.MustCompile(`\$\{\??(\w*)\}?`)
	PathMark     = regexp.MustCompile(`\$\{(path|rest|\d+)\}`)
	Capture      = regexp.MustCompile(`\$\{\d+\}`)
	FirstCapture = regexp.MustCompile(`^\$\{(\d+)\}`)
)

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

func LostCapture(n int) string { return Unknown(strconv.Itoa(n)) }

func IsUnknown(template string) bool { return strings.Contains(template, "${?") }

// IsFixed reports whether a template has no marks.
func IsFixed(template string) bool { return !strings.Contains(template, "${") }

// IsOfPath reports whether a template has only the marks that a candidate or a rewrite can have.
func IsOfPath(template string) bool { return IsFixed(PathMark.ReplaceAllString(template, "")) }

// JoinFile joins two templates of a path, without doubling a slash.
func JoinFile(dir, rest string) string {
	return strings.NewReplacer("//", "/", "/"+Path, Path).Replace(dir + rest)
}

// FixedDir returns the directory that all files of a template are in.
func FixedDir(template string) string {
	fixed, rest, _ := strings.Cut(template, "${")
	if strings.HasPrefix("${"+rest, Path) {
		return strings.TrimSuffix(fixed, "/")
	}
	return fixed[:max(strings.LastIndex(fixed, "/"), 0)]
}

// NameOf returns "uri" for "$uri" or "${URI}".
func NameOf(variable string) string { return strings.ToLower(strings.Trim(variable, "${}")) }

// UsualName returns one name for the variables and marks that mean the same.
func UsualName(written string) string {
	name := NameOf(written)
	return cmp.Or(map[string]string{
		"path": "uri", "rest": "uri", "document_uri": "uri", "fastcgi_script_name": "uri", "query": "args", "query_string": "args", "target": "request_uri",
	}[name], name)
}

func NamesIn(text string) (names []string) {
	for _, written := range Variable.FindAllString(text, -1) {
		names = append(names, NameOf(written))
	}
	return names
}

// LastVariable returns the name of the variable with which a text ends, or "".
func LastVariable(text string) string {
	all := Variable.FindAllString(text, -1)
	if all == nil || !strings.HasSuffix(text, all[len(all)-1]) {
		return ""
	}
	return NameOf(all[len(all)-1])
}

func IsCapture(name string) bool {
	_, err := strconv.Atoi(name)
	return err == nil
}

// CutQuery splits a template of a path and a query.
func CutQuery(template string) (path, query string) {
	template = strings.ReplaceAll(template, IsArgs+Query, "?"+Query)
	for i := range len(template) {
		if strings.HasPrefix(template[i:], Target) {
			rest := strings.TrimPrefix(template[i+len(Target):], "?"+Query)
			if rest != "" && rest[0] != '?' {
				return template[:i] + Unknown("request_uri"), ""
			}
			return template[:i] + Path, JoinQueries(strings.TrimPrefix(rest, "?"), Query)
		}
		if template[i] == '?' && !strings.HasSuffix(template[:i], "${") {
			return template[:i], template[i+1:]
		}
	}
	return template, ""
}

func JoinQueries(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "&" + b
}

// OwnQuery returns the parameters that a template sets, and whether the client's follow.
func OwnQuery(query string) (own string, keeps bool) {
	parts := strings.Split(query, "&")
	keeps = slices.Contains(parts, Query)
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == Query || part == "" }), "&"), keeps
}

// HasTargetInPath reports whether a template has $request_uri before its own query.
func HasTargetInPath(template string) bool {
	before, _, found := strings.Cut(template, Target)
	path, _ := CutQuery(before)
	return found && path == before
}
