package site

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Scope is a block whose directives hold for requests: http, server, location, if or limit_except.
type Scope struct {
	Directive *Directive
	Parent    *Scope
	Server    *Server

	Own     map[string][]*Directive // by name; alias is with root, and deny with allow
	Script  Script
	Handler *Directive   // answers instead of files
	Guards  []*Directive // that cannot be kept
	Notes   []draft.Note // of its lost directives
	Limit   *Scope       // limit_except

	Path    string           // of a location without a regular expression
	Regex   *pattern.Pattern // of one with it
	Exact   bool
	NoRegex bool // "^~"

	takesDirectories bool   // its regular expression matches some
	MediaType        string // that its own types gives all its files

	exacts, prefixes map[string]*Scope
	Regexes          []*Scope
}

// sharedName is the name under which directives inherit together.
var sharedName = map[string]string{"alias": "root", "deny": "allow"}

// places are the blocks in which the directives that shape a site may stand.
var places = map[string]string{
	"server": "http", "upstream": "http", "map": "http", "listen": "server", "server_name": "server",
	"location": "server location", "if": "server location", "try_files": "server location", "limit_except": "location", "alias": "location",
	"return": "server location if", "rewrite": "server location if", "set": "server location if", "break": "server location if",
	"proxy_pass": "location if limit_except", "fastcgi_pass": "location if", "internal": "location",
}

func (rd *reader) readScope(block *Directive, parent *Scope) *Scope {
	s := &Scope{Directive: block, Parent: parent, Own: map[string][]*Directive{}}
	if block.Name == "server" {
		s.Server = rd.addServer(s)
	} else if parent != nil {
		s.Server = parent.Server
	}
	for _, d := range block.Block {
		lowerKeyword(d)
		r := RowOfLine(d)
		if in, ok := places[d.Name]; ok && !slices.Contains(strings.Fields(in), block.Name) {
			rd.log.Fail(d, "%s is not allowed in %s", d.Name, block.Name)
			continue
		}
		rd.checkExpressions(d)
		name := cmp.Or(sharedName[d.Name], d.Name)
		s.Own[name] = append(s.Own[name], d)
		switch {
		case r.effect == harmless:
			rd.log.noteTuning(d)
		case r.unless != "" && d.Arg(0) == r.unless:
		case d.Name == "proxy_pass_request_body" && slices.ContainsFunc(block.Block, func(d *Directive) bool { return d.Name == "internal" }): // of auth_request
		case strings.HasSuffix(d.Name, "charset") && IsUTF8(d.Arg(0)):
		case d.Name == "types" && (isStockTable(d) || block.Name == "location"): // see readTypes
		case r.effect == kept:
			rd.readKept(s, d)
		case r.effect == handler:
			s.Handler = d
			rd.addNote(s, Note(d, "requests get 501: "+r.Differs))
		case r.effect == guard && (d.Name != "ssl_verify_client" || !strings.HasPrefix(d.Arg(0), "optional")): // "optional" rejects only by an if
			s.Guards = append(s.Guards, d)
			rd.log.Add(DenialNote(d, r.Differs))
		default:
			rd.addNote(s, Note(d, r.Differs))
		}
	}
	s.Script.index()
	return s
}

func (rd *reader) addNote(s *Scope, n draft.Note) {
	s.Notes = append(s.Notes, n)
	rd.log.Add(n)
}

const compressesMore = "Rondel compresses text, JSON, XML, scripts and fonts on all routes, whatever gzip_types says: to keep a response uncompressed, send it with \"Cache-Control: no-transform\""

func (rd *reader) readKept(s *Scope, d *Directive) {
	switch d.Name {
	case "server":
		rd.readScope(d, s)
	case "location":
		rd.readLocation(d, s)
	case "limit_except":
		s.Limit = rd.readScope(d, s)
	case "if", "return", "rewrite", "set", "break":
		s.Script.Steps = append(s.Script.Steps, rd.readStep(d, s))
	case "proxy_pass", "fastcgi_pass":
		s.Handler, s.Server.hasScripts = d, s.Server.hasScripts || d.Name == "fastcgi_pass"
	case "upstream":
		rd.site.Upstreams[strings.ToLower(d.Arg(0))] = d
	case "map":
		rd.site.Maps[strings.ToLower(strings.TrimPrefix(d.Arg(1), "$"))] = rd.readMap(d)
	case "geo":
		m := readGeo(d)
		rd.site.Maps[tmpl.NameOf(m.Directive.Arg(1))] = m
	case "limit_req_zone":
		zone, _ := d.Option("zone")
		name, _, _ := strings.Cut(zone, ":")
		rd.site.Rates[name] = d
	case "client_max_body_size":
		if _, ok := formatSize(d.Arg(0)); !ok {
			rd.addNote(s, Note(d, "bodies get the default limit of 1MiB: this is no size"))
		}
	case "client_body_timeout", "client_header_timeout", "keepalive_timeout", "send_timeout":
		rd.readTimeout(d)
	case "gzip":
		if d.Arg(0) == "on" && !rd.site.Proxy.Compress {
			rd.site.Proxy.Compress = true
			rd.log.Remark(d, compressesMore)
		}
	}
}

// Holder returns the nearest scope that has a directive. A scope inherits all of one name, or none.
func (s *Scope) Holder(name string) *Scope {
	for s != nil && s.Own[name] == nil {
		s = s.Parent
	}
	return s
}

// All returns the directives of a name that are in force.
func (s *Scope) All(name string) []*Directive {
	if h := s.Holder(name); h != nil {
		return h.Own[name]
	}
	return nil
}

// Last returns the directive of a name that is in force, or nil.
func (s *Scope) Last(name string) *Directive {
	if all := s.All(name); all != nil {
		return all[len(all)-1]
	}
	return nil
}

// IsOn reports whether a directive is in force with another value than "off".
func (s *Scope) IsOn(name string) bool { return s.Last(name) != nil && s.Last(name).Arg(0) != "off" }

// Location returns the location or server that an if or limit_except is in, or else the scope itself.
func (s *Scope) Location() *Scope {
	if s.Directive.Name == "if" || s.Directive.Name == "limit_except" {
		return s.Parent
	}
	return s
}

// HandlerInForce returns the directive that passes a scope's requests on, or nil if they get files.
func (s *Scope) HandlerInForce() *Directive { return cmp.Or(s.Handler, s.Location().Handler) }

// Hint returns what a route for the scope may be named after.
func (s *Scope) Hint() string {
	if s = s.Location(); s.Regex == nil {
		if s.Exact && s.Path == "/" {
			return "home"
		}
		return s.Path
	}
	source := strings.NewReplacer("(?i)", "", `\d`, "", `\w`, "", "a-z", "", "A-Z", "", "0-9", "").Replace(lastArg(s.Directive))
	words := strings.Split(draft.Name(strings.TrimPrefix(source, "^"+s.Parent.Path)), "-")
	switch {
	case strings.HasPrefix(source, `/\.`):
		return "dot-files"
	case len(words) > 3 && slices.ContainsFunc(words, func(w string) bool { return w == "css" || w == "png" }):
		return "assets"
	case words[0] == "":
		return s.Parent.Path + "-by-pattern"
	case words[0] == "php":
		return s.Parent.Path + "-scripts"
	}
	return s.Parent.Path + "-" + strings.Join(words[:min(len(words), 3)], "-")
}
