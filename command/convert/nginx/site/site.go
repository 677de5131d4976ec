package site

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// The limits of a server.
const (
	MaxZones    = 20_000 // locations and literal redirects
	MaxPatterns = 1000   // its other regular expressions
)

type Directive = nginxconf.Directive

// Site is a configuration of nginx, as far as it can be understood without a request.
type Site struct {
	Proxy     draft.Proxy // the options that hold for all routes
	Listeners []*Listener // those that the proxy takes over, that for HTTP first
	Servers   []*Server
	Named     map[string]bool       // the names of all servers
	Upstreams map[string]*Directive // by name
	Maps      map[string]*Map       // by the variable that they define
	Rates     map[string]*Directive // limit_req_zone by its name

	spellings map[string]string   // how the file writes each variable
	IsUsed    map[string]bool     // variables that are no flags
	DefinedBy map[string]string   // the directive other than set that defines a variable, such as map or geo
	literals  map[string][]string // see findLiterals

	file           *nginxconf.Config
	IsBare         bool       // the file has locations without a server
	LostRealIP     *Directive // clients' addresses differ because of it
	answeringLines int        // the locations, rewrites and returns of the file
}

type reader struct {
	site     *Site
	patterns *pattern.Comparer
	log      *Log

	isUnderscoreAName bool         // see hasUnderscoreApart
	timeouts          []*Directive // see readTimeout
}

// Read returns the site of a file. It is incomplete if the log has an error afterwards.
func Read(file *nginxconf.Config, patterns *pattern.Comparer, log *Log) *Site {
	s := &Site{
		file: file, Named: map[string]bool{}, Upstreams: map[string]*Directive{}, Maps: map[string]*Map{}, Rates: map[string]*Directive{},
		spellings: map[string]string{}, IsUsed: map[string]bool{}, DefinedBy: map[string]string{}, literals: map[string][]string{},
	}
	rd := &reader{site: s, patterns: patterns, log: log}
	rd.findUses(file.Directives)
	rd.readScope(&Directive{Name: "http", File: file.Name, Line: 1, Block: rd.httpBlock()}, nil)
	if log.Err == nil && len(s.Servers) == 0 {
		log.Err = fmt.Errorf("%s has no server and no location, so there is nothing to convert", file.Name)
	}
	if log.Err == nil {
		rd.addTimeouts()
		s.Listeners = rd.chooseListeners()
	}
	return s
}

// httpBlock returns the directives of the block http, also for a file that is only a part of one.
func (rd *reader) httpBlock() []*Directive {
	top := rd.site.file.Directives
	has := func(name string) bool {
		return slices.ContainsFunc(top, func(d *Directive) bool { return d.Name == name })
	}
	var inner, outer []*Directive
	switch {
	case has("http"):
		for _, d := range top {
			if r := RowOf(d.Name); d.Name == "http" {
				inner = append(inner, d.Block...)
			} else if r.effect == kept {
				rd.log.Fail(d, "%s is not allowed outside of http", d.Name)
			} else if r.effect != harmless {
				rd.log.Report(d, strings.TrimSuffix(r.Differs, ", and may have rules that reject requests"))
			} else {
				rd.log.noteTuning(d)
			}
		}
		return inner
	case has("location") && !has("server"):
		for _, d := range top {
			if slices.Contains([]string{"upstream", "map", "geo", "limit_req_zone"}, d.Name) {
				outer = append(outer, d)
			} else {
				inner = append(inner, d)
			}
		}
		rd.site.IsBare = true
		rd.log.Remark(inner[0], "the file has no server, so other paths may get 404: to translate those too, convert the file that includes this one")
		return append(outer, &Directive{Name: "server", File: inner[0].File, Line: inner[0].Line, Block: inner})
	}
	return top
}

// InDir returns the whole path of a file that the configuration names.
func (si *Site) InDir(name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(si.file.Dir, name)
}

func lastArg(d *Directive) string { return d.Arg(max(len(d.Args)-1, 0)) }

func argsOf(lines []*Directive) (args []string) {
	for _, d := range lines {
		args = append(args, d.Args...)
	}
	return args
}

// Log collects the messages that hold whichever routes there are, and the first error.
type Log struct {
	Notes []draft.Note
	Err   error
}

func (l *Log) Add(n draft.Note) { l.Notes = append(l.Notes, n) }

func (l *Log) Report(d *Directive, text string) { l.Add(Note(d, text)) }

func (l *Log) Remark(d *Directive, text string) { l.Add(Remark(d, text)) }

// Fail ends the conversion with an error.
func (l *Log) Fail(d *Directive, format string, args ...any) {
	if l.Err == nil {
		l.Err = d.Errorf(format, args...)
	}
}

func Place(d *Directive) draft.Place {
	return draft.Place{File: d.File, Line: d.Line, Index: d.Index, Source: d.String()}
}

// Note returns a message about a difference.
func Note(d *Directive, text string) draft.Note { return draft.Note{Place: Place(d), Text: text} }

// Remark returns a note about a difference that does not count.
func Remark(d *Directive, text string) draft.Note {
	return draft.Note{Place: Place(d), Text: text, Minor: true}
}

func DenialNote(d *Directive, reason string) draft.Note {
	return Note(d, "requests are denied: "+reason)
}

func Unique[T comparable](list []T) (out []T) {
	seen := map[T]bool{}
	for _, item := range list {
		if !seen[item] {
			out, seen[item] = append(out, item), true
		}
	}
	return out
}
