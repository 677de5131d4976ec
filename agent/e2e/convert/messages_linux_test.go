package convert

import (
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// explains reports whether the converter has a message for each value that differs in the answers.
func (r *result) explains(e *exchange, names []string) bool {
	var general []string
	bySubject := map[string][]string{}
	for _, message := range r.Messages {
		subjects := subjectsOf(message)
		if subjects == nil {
			general = append(general, message)
		}
		for _, name := range subjects {
			bySubject[name] = append(bySubject[name], message)
		}
	}
	isUnexplained := func(name string) bool { return !e.mentions(bySubject[name]) }
	return e.mentions(general) || !slices.ContainsFunc(names, isUnexplained)
}

var messageParts = regexp.MustCompile(`^[^:]+:\d+: (\w+) ?([^:]*): (.*)`)

// subjectsOf returns the values of an answer that a message is about, or nil if it may be about any.
func subjectsOf(message string) []string {
	found := messageParts.FindStringSubmatch(message)
	if found == nil {
		return nil
	}
	directive, arg, text := found[1], found[2], found[3]
	header := http.CanonicalHeaderKey(arg)
	switch {
	case strings.HasPrefix(text, "requests "): // they are denied, or get 501
		return nil
	case directive == "proxy_set_header": // the application builds its redirects from some
		return []string{"sent " + header, "location"}
	case directive == "add_header":
		return []string{"header " + header}
	case directive == "expires":
		return []string{"header Cache-Control"}
	case directive == "fastcgi_param" && !strings.HasPrefix(arg, "SCRIPT_"):
		return []string{arg, "sent " + http.CanonicalHeaderKey(strings.ReplaceAll(strings.TrimPrefix(arg, "HTTP_"), "_", "-"))}
	case strings.HasPrefix(text, "DOCUMENT_URI is"), strings.HasPrefix(text, "DOCUMENT_ROOT is"), strings.HasPrefix(text, "SCRIPT_NAME is"):
		return []string{strings.Fields(text)[0], "DOCUMENT_URI"}
	case strings.HasPrefix(text, "the new query "):
		return []string{"QUERY_STRING", "target", "location"}
	case strings.HasSuffix(directive, "_cache"), strings.HasPrefix(directive, "proxy_cookie_"), directive == "limit_conn":
		return []string{"what no request shows"}
	}
	return nil
}

// aboutSiblings matches a message that is only for the paths that continue a prefix, such as "/appx" for "/app".
var aboutSiblings = regexp.MustCompile(`a path such as (.*)x gets 404, where nginx takes it`)

// mentions reports whether one of some messages may be about a path. One about a location that the path cannot reach is not.
func (e *exchange) mentions(messages []string) bool {
	config, uri := e.config, e.path
	if len(messages) == 0 {
		return false
	}
	reached, jumps := []string{uri, path.Clean(uri)}, config.jumps()
	if e.addsSlash(e.nginx) { // a location for "/a/" also answers "/a"
		reached = append(reached, uri+"/")
	}
	for range 2 {
		for _, from := range reached {
			reached = append(reached, strings.TrimSuffix(from, "/")+"/index.php", strings.TrimSuffix(from, "/")+"/index.html")
			for _, d := range jumps {
				reached = append(reached, d.leadsTo(from)...)
			}
		}
		reached = unique(append(reached, config.firstArgs("auth_request")...))
	}
	return slices.ContainsFunc(messages, func(message string) bool {
		switch {
		case strings.Contains(message, "a wider one stands for it"):
			return e.refuses
		case strings.Contains(message, "is left out: its regular expression") && isOdd(uri): // mayTake reads these as RE2 does
			return true
		case strings.Contains(message, "get 501") && e.rondel["status"] == "501": // also for the aliases of its paths
			return true
		case strings.Contains(message, "counts bytes"): // see oddSpellings
			return false
		}
		if found := aboutSiblings.FindStringSubmatch(message); found != nil {
			rest, ok := strings.CutPrefix(path.Clean(uri), found[1])
			return ok && rest != "" && rest[0] != '/'
		}
		file, rest, _ := strings.Cut(message, ":")
		number, _, _ := strings.Cut(rest, ":")
		line, err := strconv.Atoi(number)
		if err != nil {
			return false
		}
		mayTake, isDenied := config.at(file, line).location().mayTake, e.refuses && strings.Contains(message, "requests are denied")
		return slices.ContainsFunc(reached, mayTake) || isDenied && slices.ContainsFunc(e.aliases, mayTake)
	})
}

// at returns the last directive that begins in a line, or nil.
func (n *node) at(file string, line int) (last *node) {
	for _, c := range n.children {
		if inner := c.at(file, line); inner != nil {
			last = inner
		} else if c.file == file && c.line == line {
			last = c
		}
	}
	return last
}
