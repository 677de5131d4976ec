package site

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// Lacks says why a template of a directive cannot be kept. It quotes the variable as the file has it.
func (all *Site) Lacks(d *Directive, template string) string {
	if i := strings.Index(template, "${?"); i >= 0 {
		template = template[i:]
	} else if other := tmpl.PathMark.ReplaceAllString(template, ""); !tmpl.IsFixed(other) {
		template = other
	}
	name := ""
	if found := tmpl.Mark.FindStringSubmatch(template); found != nil {
		name = tmpl.UsualName(found[1])
	}
	if _, err := strconv.Atoi(name); err == nil {
		return "a route has one pattern, and for some paths that cannot have the group $" + name + " too: write a pattern with both by hand"
	}
	if name == tmpl.HostCapture {
		return "a route cannot copy a part of a host that no server_name lists: list the site's names there, and if no other host should get this answer, remove the route"
	}
	if name == tmpl.ReplacedCapture {
		return "the expression of an if or a map may replace the captures first: keep the value in a variable with set, and convert again"
	}
	if name == tmpl.RepeatedCapture {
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
		written = cmp.Or(tmpl.Numbered.FindString(d.String()), written)
	}
	for _, own := range tmpl.Variable.FindAllString(d.String(), -1) {
		if tmpl.UsualName(own) == name {
			written = own
		}
	}
	if m := all.Maps[name]; m != nil {
		return "no routes can have the values of " + written + " here: " + WhyNoMap(m)
	}
	return "Rondel has nothing like " + written + " here: write its value, or a route for each value"
}

// ServerName returns the template for $server_name.
func (all *Site) ServerName(s *Server) string {
	if lines := s.Own["server_name"]; lines != nil {
		return strings.Replace(strings.TrimPrefix(strings.ToLower(lines[0].Arg(0)), "."), "$hostname", tmpl.Unknown("hostname"), 1)
	}
	if all.IsBare { // the name is in another file
		return tmpl.Unknown("server_name")
	}
	return ""
}

// FallsBack reports whether a scope's try_files ends in another path or a named location.
func (s *Scope) FallsBack() bool {
	tries := s.Own["try_files"]
	return tries != nil && !strings.HasPrefix(tries[0].Arg(max(len(tries[0].Args)-1, 0)), "=")
}

// HasExpressions reports whether looking up a map may replace a request's captures.
func (all *Site) HasExpressions(name string) bool {
	return slices.ContainsFunc(all.VariablesIn("$"+name), func(used string) bool {
		m := all.Maps[used]
		return m != nil && len(m.Regexes) > 0 && !m.Regexes[len(m.Regexes)-1].IsLiteral
	})
}

// MaxRoutesOfAnswer returns how many routes maps may make of one. They may do that everywhere, and a configuration has a limit of routes.
func (all *Site) MaxRoutesOfAnswer() int {
	const mostRoutes = 1000
	return min(MaxEntries, mostRoutes/(all.answeringLines+1))
}

// HeaderTexts returns the values of the response headers in force.
func (s *Scope) HeaderTexts() (texts []string) {
	for _, d := range s.All("add_header") {
		texts = append(texts, d.Arg(1))
	}
	return append(texts, s.Last("expires").Arg(0))
}

// GuardTexts returns the arguments of the login and the keys of the rate limits in force.
func (all *Site) GuardTexts(s *Scope) []string {
	texts := []string{s.Last("auth_basic").Arg(0), s.Last("auth_basic_user_file").Arg(0)}
	for _, d := range s.All("limit_req") {
		zone, _ := d.Option("zone")
		texts = append(texts, all.Rates[zone].Arg(0))
	}
	return texts
}

var namedGroup = regexp.MustCompile(`\(\?P?[<'](\w+)`)

// findUses notes how variables are spelled, which the file defines, and which are no flags.
func (rd *reader) findUses(block []*Directive) {
	for _, d := range block {
		for _, group := range namedGroup.FindAllStringSubmatch(d.Name+" "+strings.Join(d.Args, " "), -1) { // a map's key is a name
			rd.site.IsUsed[tmpl.NameOf(group[1])], rd.site.DefinedBy[tmpl.NameOf(group[1])] = true, d.Name
		}
		for i, arg := range d.Args {
			isName := i == 0 && (d.Name == "set" || d.Name == "if") || i == 1 && d.Name == "map"
			for _, written := range tmpl.Variable.FindAllString(arg, -1) {
				rd.site.spellings[tmpl.UsualName(written)] = written
				rd.site.IsUsed[tmpl.NameOf(written)] = rd.site.IsUsed[tmpl.NameOf(written)] || !isName || written != arg
			}
		}
		if d.Name == "map" || d.Name == "geo" || d.Name == "split_clients" {
			rd.site.DefinedBy[tmpl.NameOf(d.Arg(max(len(d.Args)-1, 0)))] = d.Name
		}
		if strings.HasSuffix(d.Name, "_set") || strings.HasPrefix(d.Name, "set_") { // as auth_request_set and set_by_lua
			rd.site.DefinedBy[tmpl.NameOf(d.Arg(0))] = d.Name
		}
		if d.Name == "location" || d.Name == "rewrite" || d.Name == "return" {
			rd.site.answeringLines++
		}
		rd.findLiterals(d)
		rd.findUses(d.Block)
	}
}

// HasCaptures reports whether a text has a variable that an expression may set.
func (all *Site) HasCaptures(text string) bool {
	return slices.ContainsFunc(tmpl.NamesIn(text), func(name string) bool { return tmpl.IsCapture(name) || all.DefinedBy[name] != "" })
}

// FallbackPages returns the paths of the files that a server's try_files fall back to. With a zone, such a file keeps its own headers.
func (s *Server) FallbackPages() (paths []string) {
	for _, l := range slices.Concat(s.Locations, s.Regexes) {
		for _, d := range l.Own["try_files"] {
			if last := d.Arg(max(len(d.Args)-1, 0)); path.Ext(last) == ".html" && IsPlain(last) {
				paths = append(paths, last)
			}
		}
	}
	return paths
}

// InputsOfHeaders returns the variables that a location's headers depend on, also by way of map, set and if.
func (all *Site) InputsOfHeaders(l *Scope) []string {
	names := all.VariablesIn(strings.Join(l.HeaderTexts(), " "))
	for _, st := range slices.Backward(slices.Concat(l.Server.Script.General, l.Script.General)) {
		for _, d := range append([]*Directive{st.Directive}, st.Directive.Block...) {
			if d.Name == "add_header" || d.Name == "expires" || d.Name == "set" && slices.Contains(names, tmpl.NameOf(d.Arg(0))) {
				names = Unique(append(names, all.VariablesIn(st.Directive.Arg(0)+" "+strings.Join(d.Args, " "))...))
			}
		}
	}
	return names
}
