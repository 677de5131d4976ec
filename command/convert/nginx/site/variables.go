package site

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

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
			rd.site.DefinedBy[tmpl.NameOf(lastArg(d))] = d.Name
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

// NamesPath finds the variables that have the request's path.
var NamesPath = regexp.MustCompile(`(?i)\$\{?(uri|document_uri|request_uri|request_filename|fastcgi_script_name)\b`)

// HasCaptures reports whether a text has a variable that an expression may set.
func (si *Site) HasCaptures(text string) bool {
	return slices.ContainsFunc(tmpl.NamesIn(text), func(name string) bool { return tmpl.IsCapture(name) || si.DefinedBy[name] != "" })
}

// Lacks says why a template of a directive cannot be kept. It quotes the variable as the file has it.
func (si *Site) Lacks(d *Directive, template string) string {
	if i := strings.Index(template, "${?"); i >= 0 {
		template = template[i:]
	} else if other := tmpl.PathMark.ReplaceAllString(template, ""); !tmpl.IsFixed(other) {
		template = other
	}
	name := ""
	if found := tmpl.Mark.FindStringSubmatch(template); found != nil {
		name = tmpl.UsualName(found[1])
	}
	switch {
	case tmpl.IsCapture(name):
		return "a route has one pattern, and for some paths that cannot have the group $" + name + " too: write a pattern with both by hand"
	case name == tmpl.HostCapture:
		return "a route cannot copy a part of a host that no server_name lists: list the site's names there, and if no other host should get this answer, remove the route"
	case name == tmpl.ReplacedCapture:
		return "the expression of an if or a map may replace the captures first: keep the value in a variable with set, and convert again"
	case name == tmpl.RepeatedCapture:
		return "nginx may leave a group empty that repeats an optional part, as in (.*)+: write it without the repetition"
	case name == "remote_user":
		return "Rondel passes the name of a user who has logged in only as Remote-User: let the application read that header"
	case name == "server_name":
		return "the server's name is in another file: write it here, or convert the whole server"
	}
	written := cmp.Or(si.spellings[name], "$"+name)
	if name == "uri" { // a capture may have become the rest of the path
		written = cmp.Or(tmpl.Numbered.FindString(d.String()), written)
	}
	for _, own := range tmpl.Variable.FindAllString(d.String(), -1) {
		if tmpl.UsualName(own) == name {
			written = own
		}
	}
	if m := si.Maps[name]; m != nil {
		return "no routes can have the values of " + written + " here: " + WhyNoMap(m)
	}
	return "Rondel has nothing like " + written + " here: write its value, or a route for each value"
}
