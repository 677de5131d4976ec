package tmpl

import (
	"regexp"
	"slices"
	"strings"
)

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

func JoinFile(dir, rest string) string {
	return strings.NewReplacer("//", "/", "/"+Path, Path).Replace(dir + rest)
}

var Numbered = regexp.MustCompile(`\$[1-9]`)

// FixedDir returns the directory that all files of a template are in.
func FixedDir(template string) string {
	fixed, rest, _ := strings.Cut(template, "${")
	if strings.HasPrefix("${"+rest, Path) {
		return strings.TrimSuffix(fixed, "/")
	}
	return fixed[:max(strings.LastIndex(fixed, "/"), 0)]
}

// HasTargetInPath reports whether a template has $request_uri before its own query.
func HasTargetInPath(template string) bool {
	before, _, found := strings.Cut(template, Target)
	path, _ := CutQuery(before)
	return found && path == before
}
