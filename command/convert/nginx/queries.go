package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// cutQuery splits a template of a path and a query.
func cutQuery(template string) (path, query string) {
	template = strings.ReplaceAll(template, vIsArgs+vQuery, "?"+vQuery)
	for i := range len(template) {
		if strings.HasPrefix(template[i:], vTarget) {
			rest := strings.TrimPrefix(template[i+len(vTarget):], "?"+vQuery)
			if rest != "" && rest[0] != '?' {
				return template[:i] + unknown("request_uri"), ""
			}
			return template[:i] + vPath, joinQueries(strings.TrimPrefix(rest, "?"), vQuery)
		}
		if template[i] == '?' && !strings.HasSuffix(template[:i], "${") {
			return template[:i], template[i+1:]
		}
	}
	return template, ""
}

func joinQueries(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "&" + b
}

// ownQuery returns the parameters that a template sets, and whether the client's follow.
func ownQuery(query string) (own string, keeps bool) {
	parts := strings.Split(query, "&")
	keeps = slices.Contains(parts, vQuery)
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == vQuery || part == "" }), "&"), keeps
}

var (
	// urlMark finds the marks for parts of the client's URL, other than its whole query.
	urlMark = regexp.MustCompile(`\$\{(path|rest|target\d?|\d+)\}`)
	// withQuerySyntax matches the characters of a path that mean something else in a query.
	withQuerySyntax = pattern.Must("[&+%]")
)

// checkQuery reports how a new query differs. nginx joins its parts as text, and Rondel keeps a client from changing its parameters.
func (r request) checkQuery(d *directive, query string) request {
	own, keeps := ownQuery(query)
	var names, cases []string
	for parameter := range strings.SplitSeq(own, "&") {
		if name, _, _ := strings.Cut(parameter, "="); name != "" && isFixed(name) {
			names = append(names, name)
		}
	}
	if keeps && names != nil {
		cases = append(cases, `if a client sends its own parameter "`+strings.Join(unique(names), `" or "`)+`", which Rondel drops`)
	}
	if parts := r.settled(strings.Join(urlMark.FindAllString(own, -1), "")); r.patterns.Overlap(r.textsOf("/"+parts), withQuerySyntax) {
		cases = append(cases, "if the text that it takes from the URL has an &, + or %, which Rondel escapes")
	}
	if cases == nil {
		return r
	}
	return r.with(note(d, "the new query differs "+strings.Join(cases, ", or ")+": remove the parameter from this line if nothing reads it, or else check that the site's links and forms make no such requests"))
}

var finalPathMark = regexp.MustCompile(pathMark.String() + "$")

// withQueryOfPath is for a URL in proxy_pass after a rewrite to $request_uri. For nginx, the client's query is then the end of
// the path. So the application gets it if the URL ends in a part of the path that can hold it.
func withQueryOfPath(r request, pass *directive) request {
	outcome := "the application gets no query"
	if end := finalPathMark.FindString(r.uri); end != "" && r.patterns.Overlap(r.textsOf("/"+end), r.patterns.Compiled(`\?a=b$`)) {
		r.query, outcome = vQuery, "the application gets the client's query"
	}
	return r.with(note(pass, outcome+", where nginx passes what this URL has of $request_uri: to remove a prefix and keep all escapes, use strip_prefix without clean_path"))
}
