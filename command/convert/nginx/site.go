package nginx

import (
	"fmt"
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

type directive = nginxconf.Directive

// Site is a configuration of nginx, as far as it can be understood without a request.
type Site struct {
	proxy     draft.Proxy // the options that hold for all routes
	listeners []*listener // those that the proxy takes over, that for HTTP first
	servers   []*server
	named     map[string]bool       // the names of all servers
	upstreams map[string]*directive // by name
	maps      map[string]*mapping   // by the variable that they define
	rates     map[string]*directive // limit_req_zone by its name

	spellings map[string]string   // how the file writes each variable
	isUsed    map[string]bool     // variables that are no flags
	definedBy map[string]string   // the directive other than set that defines a variable, such as map or geo
	literals  map[string][]string // see findLiterals

	file           *nginxconf.Config
	isBare         bool       // the file has locations without a server
	lostRealIP     *directive // clients' addresses differ because of it
	answeringLines int        // the locations, rewrites and returns of the file
}

// reader builds a Site.
type reader struct {
	site     *Site
	patterns *pattern.Comparer
	log      *Log

	isUnderscoreAName bool         // see hasUnderscoreApart
	timeouts          []*directive // see readTimeout
}

// Read returns the site of a file. It is incomplete if the log has an error afterwards.
func Read(file *nginxconf.Config, patterns *pattern.Comparer, log *Log) *Site {
	s := &Site{
		file: file, named: map[string]bool{}, upstreams: map[string]*directive{}, maps: map[string]*mapping{}, rates: map[string]*directive{},
		spellings: map[string]string{}, isUsed: map[string]bool{}, definedBy: map[string]string{}, literals: map[string][]string{},
	}
	rd := &reader{site: s, patterns: patterns, log: log}
	rd.findUses(file.Directives)
	rd.readScope(&directive{Name: "http", File: file.Name, Line: 1, Block: rd.httpBlock()}, nil)
	if log.Err == nil && len(s.servers) == 0 {
		log.Err = fmt.Errorf("%s has no server and no location, so there is nothing to convert", file.Name)
	}
	if log.Err == nil {
		rd.addTimeouts()
		s.listeners = rd.chooseListeners()
	}
	return s
}

// httpBlock returns the directives of the block http, also for a file that is only a part of one.
func (rd *reader) httpBlock() []*directive {
	top := rd.site.file.Directives
	has := func(name string) bool {
		return slices.ContainsFunc(top, func(d *directive) bool { return d.Name == name })
	}
	var inner, outer []*directive
	switch {
	case has("http"):
		for _, d := range top {
			if r := rowOf(d.Name); d.Name == "http" {
				inner = append(inner, d.Block...)
			} else if r.effect == kept {
				rd.log.Fail(d, "%s is not allowed outside of http", d.Name)
			} else if r.effect != harmless {
				rd.log.Report(d, strings.TrimSuffix(r.differs, ", and may have rules that reject requests"))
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
		rd.site.isBare = true
		rd.log.Remark(inner[0], "the file has no server, so other paths may get 404: to translate those too, convert the file that includes this one")
		return append(outer, &directive{Name: "server", File: inner[0].File, Line: inner[0].Line, Block: inner})
	}
	return top
}
