package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// scope is a block whose directives hold for requests: http, server, location, if or limit_except.
type scope struct {
	d      *directive
	parent *scope
	server *server

	own     map[string][]*directive // by name; alias is with root, and deny with allow
	script  script
	handler *directive   // answers instead of files
	guards  []*directive // that cannot be kept
	notes   []draft.Note // of its lost directives
	limit   *scope       // limit_except

	path    string           // of a location without a regular expression
	re      *pattern.Pattern // of one with it
	exact   bool
	noRegex bool // "^~"

	takesDirectories bool   // its regular expression matches some
	mediaType        string // that its own types gives all its files

	exacts, prefixes map[string]*scope
	regexes          []*scope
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

func (rd *reader) readScope(block *directive, parent *scope) *scope {
	s := &scope{d: block, parent: parent, own: map[string][]*directive{}}
	if block.Name == "server" {
		s.server = &server{scope: s, firstSets: map[string]*directive{}, literals: rd.site.literals, byName: map[string]*scope{}, hasZones: map[*pattern.Pattern]bool{}, lines: map[*pattern.Pattern]*directive{}, onlyRejects: map[*pattern.Pattern]bool{}}
		rd.site.servers = append(rd.site.servers, s.server)
	} else if parent != nil {
		s.server = parent.server
	}
	for _, d := range block.Block {
		lowerKeyword(d)
		r := rowOfLine(d)
		if in, ok := places[d.Name]; ok && !slices.Contains(strings.Fields(in), block.Name) {
			rd.log.Fail(d, "%s is not allowed in %s", d.Name, block.Name)
			continue
		}
		rd.checkExpressions(d)
		name := d.Name
		if shared, ok := sharedName[name]; ok {
			name = shared
		}
		s.own[name] = append(s.own[name], d)
		switch {
		case r.effect == harmless:
			rd.log.noteTuning(d)
		case r.unless != "" && d.Arg(0) == r.unless:
		case d.Name == "proxy_pass_request_body" && slices.ContainsFunc(block.Block, func(d *directive) bool { return d.Name == "internal" }): // of auth_request
		case strings.HasSuffix(d.Name, "charset") && isUTF8(d.Arg(0)):
		case d.Name == "types" && (isStockTable(d) || block.Name == "location"): // see readTypes
		case r.effect == kept:
			rd.readKept(s, d)
		case r.effect == handler:
			s.handler = d
			rd.addNote(s, note(d, "requests get 501: "+r.differs))
		case r.effect == guard && (d.Name != "ssl_verify_client" || !strings.HasPrefix(d.Arg(0), "optional")): // "optional" rejects only by an if
			s.guards = append(s.guards, d)
			rd.log.Add(denialNote(d, r.differs))
		default:
			rd.addNote(s, note(d, r.differs))
		}
	}
	s.script.index()
	return s
}

func (rd *reader) addNote(s *scope, n draft.Note) {
	s.notes = append(s.notes, n)
	rd.log.Add(n)
}

const compressesMore = "Rondel compresses text, JSON, XML, scripts and fonts on all routes, whatever gzip_types says: to keep a response uncompressed, send it with \"Cache-Control: no-transform\""

func (rd *reader) readKept(s *scope, d *directive) {
	switch d.Name {
	case "server":
		rd.readScope(d, s)
	case "location":
		rd.readLocation(d, s)
	case "limit_except":
		s.limit = rd.readScope(d, s)
	case "if", "return", "rewrite", "set", "break":
		s.script.steps = append(s.script.steps, rd.readStep(d, s))
	case "proxy_pass", "fastcgi_pass":
		s.handler, s.server.hasScripts = d, s.server.hasScripts || d.Name == "fastcgi_pass"
	case "upstream":
		rd.site.upstreams[strings.ToLower(d.Arg(0))] = d
	case "map":
		rd.site.maps[strings.ToLower(strings.TrimPrefix(d.Arg(1), "$"))] = rd.readMap(d)
	case "geo":
		m := readGeo(d)
		rd.site.maps[nameOf(m.d.Arg(1))] = m
	case "limit_req_zone":
		zone, _ := d.Option("zone")
		name, _, _ := strings.Cut(zone, ":")
		rd.site.rates[name] = d
	case "client_max_body_size":
		if _, ok := formatSize(d.Arg(0)); !ok {
			rd.addNote(s, note(d, "bodies get the default limit of 1MiB: this is no size"))
		}
	case "client_body_timeout", "client_header_timeout", "keepalive_timeout", "send_timeout":
		rd.readTimeout(d)
	case "gzip":
		if d.Arg(0) == "on" && !rd.site.proxy.Compress {
			rd.site.proxy.Compress = true
			rd.log.Remark(d, compressesMore)
		}
	}
}

// holder returns the nearest scope that has a directive. A scope inherits all of one name, or none.
func (s *scope) holder(name string) *scope {
	for s != nil && s.own[name] == nil {
		s = s.parent
	}
	return s
}

// all returns the directives of a name that are in force.
func (s *scope) all(name string) []*directive {
	if h := s.holder(name); h != nil {
		return h.own[name]
	}
	return nil
}

// last returns the directive of a name that is in force, or nil.
func (s *scope) last(name string) *directive {
	if all := s.all(name); all != nil {
		return all[len(all)-1]
	}
	return nil
}

// isOn reports whether a directive is in force with another value than "off".
func (s *scope) isOn(name string) bool { return s.last(name) != nil && s.last(name).Arg(0) != "off" }

// location returns the location or server that an if or limit_except is in, or else the scope itself.
func (s *scope) location() *scope {
	if s.d.Name == "if" || s.d.Name == "limit_except" {
		return s.parent
	}
	return s
}

// lostGuard returns a guard in force that cannot be kept, or nil.
func (s *scope) lostGuard(scheme string) *directive {
	for outer := s; outer != nil; outer = outer.parent {
		for _, d := range outer.guards {
			if s.isOn(d.Name) && (scheme == "https" || !strings.HasPrefix(d.Name, "ssl_")) {
				return d
			}
		}
	}
	return nil
}

// hint returns what a route for the scope may be named after.
func (s *scope) hint() string {
	if s = s.location(); s.re == nil {
		if s.exact && s.path == "/" {
			return "home"
		}
		return s.path
	}
	source := strings.NewReplacer("(?i)", "", `\d`, "", `\w`, "", "a-z", "", "A-Z", "", "0-9", "").Replace(s.d.Arg(len(s.d.Args) - 1))
	words := strings.Split(draft.Name(strings.TrimPrefix(source, "^"+s.parent.path)), "-")
	switch {
	case strings.HasPrefix(source, `/\.`):
		return "dot-files"
	case len(words) > 3 && slices.ContainsFunc(words, func(w string) bool { return w == "css" || w == "png" }):
		return "assets"
	case words[0] == "":
		return s.parent.path + "-by-pattern"
	case words[0] == "php":
		return s.parent.path + "-scripts"
	}
	return s.parent.path + "-" + strings.Join(words[:min(len(words), 3)], "-")
}
