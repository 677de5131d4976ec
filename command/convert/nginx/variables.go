package nginx

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// A template is a text in which these marks, and those of captures such as "${1}", stand for parts of the client's request.
const (
	vPath   = "${path}"
	vRest   = "${rest}" // what follows the zone's prefix
	vQuery  = "${query}"
	vIsArgs = "${is_args}"
	vTarget = "${target}"
	vHost   = "${host}"
	vScheme = "${scheme}"

	vHostHeader = "${http_host}" // with its port, and in the client's case
)

// repeatedCapture is the name of an unknown variable that stands for one of a pattern's DoubtfulCaptures.
const repeatedCapture = "0_repeated"

// replacedCapture is the name of an unknown variable that stands for a capture which a later expression may have replaced.
const replacedCapture = "0_replaced"

// hostCapture is the name of one that stands for a part of a host that no server_name lists.
const hostCapture = "0_host"

// unknown returns the mark for a variable that routes do not have.
func unknown(name string) string { return "${?" + name + "}" }

// unknownName returns the variable that is all of a template, if routes do not have it, or else "".
func unknownName(template string) string {
	name := strings.TrimSuffix(strings.TrimPrefix(template, "${?"), "}")
	if template != unknown(name) || strings.Contains(name, "}") {
		return ""
	}
	return name
}

// uncertain returns the template for a variable that may have been set, so that not even its map says what it is.
func uncertain(name string) string { return unknown(name) + unknown("") }

func isUnknown(template string) bool { return strings.Contains(template, "${?") }

func isFixed(template string) bool { return !strings.Contains(template, "${") }

var (
	variable = regexp.MustCompile(`\$(\d|\w+|\{\w+\})`)
	pathMark = regexp.MustCompile(`\$\{(path|rest|\d+)\}`)
	mark     = regexp.MustCompile(`\$\{\??(\w*)\}?`)
)

// usualName returns one name for the variables and marks that mean the same.
func usualName(written string) string {
	name := nameOf(written)
	return cmp.Or(map[string]string{
		"path": "uri", "rest": "uri", "document_uri": "uri", "fastcgi_script_name": "uri", "query": "args", "query_string": "args", "target": "request_uri",
	}[name], name)
}

// lacks says why a template of a directive cannot be kept. It quotes the variable as the file has it.
func (all *Site) lacks(d *directive, template string) string {
	if i := strings.Index(template, "${?"); i >= 0 {
		template = template[i:]
	} else if other := pathMark.ReplaceAllString(template, ""); !isFixed(other) {
		template = other
	}
	name := ""
	if found := mark.FindStringSubmatch(template); found != nil {
		name = usualName(found[1])
	}
	if _, err := strconv.Atoi(name); err == nil {
		return "a route has one pattern, and for some paths that cannot have the group $" + name + " too: write a pattern with both by hand"
	}
	if name == hostCapture {
		return "a route cannot copy a part of a host that no server_name lists: list the site's names there, and if no other host should get this answer, remove the route"
	}
	if name == replacedCapture {
		return "the expression of an if or a map may replace the captures first: keep the value in a variable with set, and convert again"
	}
	if name == repeatedCapture {
		return "nginx may leave a group empty that repeats an optional part, as in (.*)+: write it without the repetition"
	}
	if name == "remote_user" {
		return "Rondel passes the name of a user who has logged in only as Remote-User: let the application read that header"
	}
	if name == "server_name" {
		return "the server's name is in another file: write it here, or convert the whole server"
	}
	written := cmp.Or(all.spellings[name], "$"+name)
	if name == "uri" { // a capture may have become the rest of the path
		written = cmp.Or(numbered.FindString(d.String()), written)
	}
	for _, own := range variable.FindAllString(d.String(), -1) {
		if usualName(own) == name {
			written = own
		}
	}
	if m := all.maps[name]; m != nil {
		return "no routes can have the values of " + written + " here: " + whyNoMap(m)
	}
	return "Rondel has nothing like " + written + " here: write its value, or a route for each value"
}

// isOfPath reports whether a template has only the marks that a candidate or a rewrite can have.
func isOfPath(template string) bool { return isFixed(pathMark.ReplaceAllString(template, "")) }

// These limits keep variables that refer to each other from growing without end.
const (
	maxTemplate  = 64 << 10
	maxVariables = 500
)

// expand replaces the variables in a text by their values or marks.
func (r request) expand(text string) string {
	size := 0
	return variable.ReplaceAllStringFunc(text, func(written string) string {
		name := nameOf(written)
		value := r.valueOf(name)
		if size += len(value); size > maxTemplate {
			return unknown(name)
		}
		return value
	})
}

func (r request) valueOf(name string) string {
	if value, ok := r.variables[name]; ok {
		return value
	}
	if r.conv.isSpent(r.scope.d) {
		return ""
	}
	inner := r.set(name, unknown(name)) // for what may refer to itself
	switch name {
	case "uri", "document_uri", "fastcgi_script_name":
		return r.uri
	case "request_uri":
		return vTarget
	case "args", "query_string":
		return r.query
	case "is_args":
		if r.query == vQuery {
			return vIsArgs
		}
		return "?"[:min(len(r.query), 1)]
	case "host":
		return vHost
	case "http_host":
		return vHostHeader
	case "scheme":
		return vScheme
	case "https":
		if r.listener.tls {
			return "on"
		}
		return ""
	case "ssl_protocol":
		if r.listener.tls {
			return "TLS" + unknown(name)
		}
		return ""
	case "ssl_early_data": // the proxy accepts none
		return ""
	case "server_port":
		return r.listener.port
	case "server_name":
		return r.site.serverName(r.server)
	case "document_root", "realpath_root":
		return inner.root()
	case "request_filename":
		if located, file := inner.file(); located.pattern == r.pattern {
			return file
		}
	case "1", "2", "3", "4", "5", "6", "7", "8", "9":
		return ""
	}
	if isParameter := strings.HasPrefix(name, "arg_"); isParameter && r.query == "" {
		return ""
	} else if isParameter && r.query != vQuery { // the plain mark stands for the client's own
		return uncertain(name)
	}
	if m := r.site.maps[name]; m != nil && len(r.variables) < maxVariables {
		if value, ok := lookUp(inner, m); ok {
			return value
		}
	}
	if isUnset(r, name) {
		return ""
	}
	return unknown(name)
}

// serverName returns the template for $server_name.
func (all *Site) serverName(s *server) string {
	if lines := s.own["server_name"]; lines != nil {
		return strings.Replace(strings.TrimPrefix(strings.ToLower(lines[0].Arg(0)), "."), "$hostname", unknown("hostname"), 1)
	}
	if all.isBare { // the name is in another file
		return unknown("server_name")
	}
	return ""
}

// settled replaces the marks whose values are the same for all these requests.
func (r request) settled(template string) string {
	template = strings.ReplaceAll(template, vScheme, r.listener.scheme())
	if r.exact {
		template = strings.ReplaceAll(template, vPath, r.zone)
	}
	return template
}
