package convert

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var literalStart = regexp.MustCompile(`^\^((?:/[\w-]+)+)(?:[/(]|$)`) // of a pattern

// target is a path to request, perhaps with a query.
type target struct {
	uri  string
	file bool // a stand-in is created for it
	key  bool // it is requested in every way
}

// targetsOf returns the paths that tell a server's locations, rewrites and conditions apart.
func targetsOf(server *node) []target {
	prefixes := []string{"/"}
	list := []target{{uri: "/.hidden", file: true}, {uri: "/a b.txt", file: true}, {uri: "/script.php", file: true}, {uri: "/page.html", file: true}}
	for _, l := range server.all("location") {
		switch kind, text := l.selector(); {
		case kind == "=" || kind == "" && path.Ext(path.Base(text)[1:]) != "" && !strings.HasSuffix(text, "/"):
			list = append(list, around(text)...)
		case kind == "" || kind == "^~":
			prefixes = append(prefixes, text)
		case literalStart.MatchString(text):
			prefixes = append(prefixes, literalStart.FindStringSubmatch(text)[1])
		}
	}
	prefixes = unique(prefixes)
	for _, prefix := range prefixes {
		list = append(list, below(prefix, len(server.all("fastcgi_pass")) > 0)...)
	}
	for _, d := range server.all("location", "rewrite") {
		if _, text := d.selector(); d.pattern != nil {
			list = append(list, crossed(samples(text), prefixes, strings.HasPrefix(text, "^"))...)
		}
	}
	for _, c := range conditionsOf(server) {
		if c.variable == "uri" || c.variable == "request_uri" || c.variable == "request_filename" {
			list = append(list, crossed(c.values, prefixes, false)...)
		}
	}
	for _, entry := range entriesOf(server) {
		list = append(list, target{uri: entry, file: true})
	}
	list = append(list, beforeRewrites(server, list)...)
	for i := range list {
		list[i].uri = cleaned(list[i].uri)
	}
	if server.file != siteFile && len(server.own("root")) == 0 { // the file has only locations, and the rest of the server is the rig's
		list = slices.DeleteFunc(list, func(t target) bool {
			return !slices.ContainsFunc(server.all("location"), func(l *node) bool { return l.mayTake(t.uri) })
		})
	}
	return unique(list)
}

// beforeRewrites returns the paths from which a rewrite such as "^/old/(.*) /new/$1" may lead to these targets.
func beforeRewrites(server *node, targets []target) (list []target) {
	for _, d := range server.all("rewrite") {
		from := literalStart.FindStringSubmatch(d.arg(0))
		to, keepsRest := strings.CutSuffix(d.arg(1), "$1")
		for _, t := range targets {
			if rest, ok := strings.CutPrefix(t.uri, to); ok && keepsRest && from != nil {
				list = append(list, target{uri: from[1] + "/" + rest})
			}
		}
	}
	return list
}

// around returns a path and its near misses.
func around(uri string) []target {
	bare := strings.TrimSuffix(uri, "/")
	return []target{{uri: uri, file: true, key: true}, {uri: bare}, {uri: bare + "/"}, {uri: bare + "ab"}, {uri: bare + "/ab"}}
}

// below returns what a site may have at a prefix.
func below(prefix string, hasScripts bool) []target {
	bare := strings.TrimSuffix(prefix, "/")
	list := []target{
		{uri: prefix, file: true, key: true}, {uri: bare + "/ab", file: true, key: true},
		{uri: bare}, {uri: bare + "/", file: true}, {uri: bare + "ab"},
		{uri: bare + "/file.txt", file: true}, {uri: bare + "/none.txt"}, {uri: bare + "/none/"}, {uri: bare + movedPath},
		{uri: bare + "/indexed/", file: true}, {uri: bare + "/indexed"},
		{uri: bare + "/plain/file.css", file: true}, {uri: bare + "/plain/"}, {uri: bare + "/plain"},
	}
	if hasScripts {
		list = append(list, target{uri: bare + "/script.php", file: true, key: true}, target{uri: bare + "/script.php/info"},
			target{uri: bare + "/index.php/info"}, target{uri: bare + "/none.php"},
			target{uri: bare + "/index.php.php"}, target{uri: bare + "/script.php/index.php/"}, target{uri: bare + "/script.php2x"},
			target{uri: bare + "/static/index.html", file: true}, target{uri: bare + "/static/"})
	}
	return list
}

// crossed turns the samples of a pattern into paths, and puts the first below each prefix.
func crossed(samples, prefixes []string, anchored bool) (list []target) {
	for i, sample := range samples {
		uri := sample
		if !strings.HasPrefix(uri, "/") {
			uri = "/ab" + sample
		}
		list = append(list, target{uri: uri, file: true})
		if i > 0 {
			continue
		}
		list = append(list, around(uri)...)
		if script, _, isScript := strings.Cut(uri, ".php"); isScript {
			list = append(list, target{uri: script + ".php.php"}, target{uri: script + ".php/index.php/"}, target{uri: script + ".php2x"})
		}
		list = append(list, target{uri: "/" + sample, file: true}, target{uri: "/plain" + uri, file: true}, target{uri: strings.ToUpper(uri), file: true})
		for _, prefix := range prefixes {
			if !anchored {
				list = append(list, target{uri: prefix + uri, file: true})
			}
		}
	}
	return list
}

// cleaned returns a path without empty and dot segments. A final slash stays.
func cleaned(uri string) string {
	clean := path.Clean("/" + uri)
	if clean != "/" && strings.HasSuffix(uri, "/") {
		return clean + "/"
	}
	return clean
}

// templates returns the paths to which a directive may send a request, without their queries and PATH_INFO.
func (n *node) templates() (list []string) {
	args := n.args
	switch n.name {
	case "rewrite":
		args = []string{n.arg(1)}
	case "error_page":
		args = []string{n.arg(len(args) - 1)}
	}
	for _, arg := range args {
		arg, _, _ = strings.Cut(strings.Replace(arg, "$is_args", "?", 1), "?")
		if strings.HasPrefix(arg, "/") || strings.HasPrefix(arg, "$") {
			list = append(list, withoutPathInfo(arg))
		}
	}
	return list
}

func withoutPathInfo(uri string) string {
	for _, next := range []string{"/", "$"} {
		if script, _, ok := strings.Cut(uri, ".php"+next); ok {
			return script + ".php"
		}
	}
	return uri
}

func (n *node) jumps() []*node { return n.all("try_files", "rewrite", "error_page") }

// entriesOf returns the fixed paths to which requests are sent, such as /index.php.
func entriesOf(block *node) (list []string) {
	for _, d := range block.jumps() {
		list = append(list, slices.DeleteFunc(d.templates(), func(t string) bool { return strings.Contains(t, "$") })...)
	}
	return unique(list)
}

// leadsTo returns the other paths that a directive may make of a path.
func (n *node) leadsTo(uri string) (list []string) {
	if !n.location().mayTake(uri) || n.pattern != nil && !n.pattern.MatchString(uri) {
		return nil
	}
	for _, template := range n.templates() {
		if next := n.expand(template, uri); !strings.Contains(next, "$") && path.Clean(next) != path.Clean(uri) {
			list = append(list, cleaned(next))
		}
	}
	return list
}

// condition is a variable that an if or a map examines, and values that make it true.
type condition struct {
	variable string
	values   []string
}

func conditionsOf(block *node) (list []condition) {
	add := func(subject string, values []string) {
		for _, v := range variable.FindAllString(subject, -1) {
			list = append(list, condition{strings.Trim(v, "${}"), values})
		}
	}
	for _, d := range block.all("if") {
		switch operator := d.arg(1); {
		case strings.Contains(operator, "~"):
			add(d.arg(0), samples(d.arg(2)))
		case strings.HasSuffix(operator, "="):
			add(d.arg(0), []string{d.arg(2)})
		default:
			add(d.arg(0), []string{"1"})
		}
	}
	for _, d := range block.parent.own("map") {
		for _, row := range d.children {
			if pattern, ok := strings.CutPrefix(row.name, "~"); ok {
				add(d.arg(0), samples(strings.TrimPrefix(pattern, "*")))
			} else {
				add(d.arg(0), []string{row.name})
			}
		}
	}
	for _, d := range block.all("add_header") {
		add(d.arg(1), []string{"https://other.test"})
	}
	if len(block.all("valid_referers")) > 0 {
		add("$http_referer", []string{"https://other.test/"})
	}
	return list
}
