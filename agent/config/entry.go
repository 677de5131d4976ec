package config

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
)

// Entry is an entry of the cluster's configuration: a block whose options hold on all
// machines where files, environment and flags do not set them.
type Entry struct {
	Kind    string
	Name    string
	Options json.RawMessage // an object, as the block in a JSON file
}

// The kinds of entries. Those of KindService hold for all instances of the service. There
// is one session section, whose entry is called GlobalName.
const (
	KindRoute   = "route"
	KindService = "service"
	KindSession = "session"
	GlobalName  = "global"
)

const entrySource = "cluster entry "

// source names an entry as the origin of a value.
func (e Entry) source() string { return entrySource + e.Kind + " " + e.Name }

// document returns entries as the text of a JSON file.
func document(entries []Entry) []byte {
	blocks := map[string]any{}
	for _, e := range entries {
		if e.Kind == KindSession {
			blocks[e.Kind] = e.Options
			continue
		}
		if blocks[e.Kind] == nil {
			blocks[e.Kind] = map[string]any{}
		}
		blocks[e.Kind].(map[string]any)[e.Name] = e.Options
	}
	text, err := json.Marshal(blocks)
	if err != nil {
		return nil // options that are not JSON; an empty file is none either
	}
	return text
}

// CheckEntry checks one entry by the rules for files, and returns it in canonical form.
func CheckEntry(e Entry) (Entry, error) {
	named := e.Kind == KindRoute || e.Kind == KindService
	switch {
	case e.Kind == KindSession && e.Name != GlobalName:
		return e, Problems{{Option: e.Kind, Value: option.Text(e.Name), Rule: "must be named " + GlobalName + ": there is one session section"}}
	case !named && e.Kind != KindSession:
		return e, Problems{{Option: "kind", Value: option.Text(e.Kind), Rule: "must be route, service or session"}}
	case named && !option.IsName(e.Name):
		return e, Problems{{Option: e.Kind, Value: option.Text(e.Name), Rule: option.NameRule}}
	}
	if p := measureJSON(e.Options); p != nil { // document cannot say why it fails
		return e, Problems{{Option: e.Kind, Value: option.Text(e.Name), Rule: p.Rule}}
	}
	list, err := ParseEntries("", document([]Entry{e}))
	if err != nil {
		return e, err
	}
	return list[0], nil
}

// ParseEntries reads the text of a file with entries: route, service and session blocks as
// in an agent's file. The error is of type Problems.
func ParseEntries(name string, text []byte) (out []Entry, err error) {
	l := newLoader(Host{})
	l.decode(name, text)
	l.refuseLocal()
	l.checkTags(l.file.Session, "")
	l.file.Session.check(l)
	for i := range l.file.Services {
		s := l.file.Services[i]
		s.Name, s.Port, s.Socket = s.ID, 1, ""
		s.registration(l)
	}
	l.checkRoutes(slices.Clone(l.file.Routes))
	if problems := l.allProblems(); len(problems) > 0 {
		return nil, problems
	}

	add := func(kind, name string, options any) {
		text, err := json.Marshal(options)
		if err != nil {
			panic("options of " + kind + ": " + err.Error()) // they were read from text
		}
		out = append(out, Entry{kind, name, text})
	}
	for i := range l.file.Routes {
		r := &l.file.Routes[i]
		add(KindRoute, r.Name, l.written(reflect.ValueOf(r).Elem(), "route."+r.Name))
	}
	for i := range l.file.Services {
		s := &l.file.Services[i]
		add(KindService, s.ID, l.written(reflect.ValueOf(s).Elem(), "service."+s.ID))
	}
	if _, given := l.source[KindSession]; given {
		section := l.written(reflect.ValueOf(&l.file).Elem(), "")[KindSession]
		if section == nil {
			section = struct{}{}
		}
		add(KindSession, GlobalName, section)
	}
	if len(out) == 0 {
		return nil, Problems{{Origin: Origin{Source: name}, Rule: "contains no entry: write route, service or session blocks"}}
	}
	return out, nil
}

// refuseLocal reports options that cannot be the same on all machines.
func (l *loader) refuseLocal() {
	for _, f := range option.Fields(reflect.TypeFor[file]()) {
		at := f.Name
		if f.Kind == option.Repeated {
			at = nth(at, 0)
		}
		_, given := l.source[at]
		switch {
		case !given, strings.HasPrefix(f.Name, "session.") && f.Reload:
		case f.Cluster:
			l.fail(at, nil, "is a setting of the cluster: change it with `rondel operator set`")
		default:
			l.fail(at, nil, "cannot be an entry: set it in the files of the agents")
		}
	}
	for _, s := range l.file.Services {
		for _, name := range []string{"name", "address", "port", "socket", "backup"} {
			if at := "service." + s.ID + "." + name; l.isSet(at) {
				l.fail(at, nil, "belongs to one instance: set it in the file of its agent, or when you register it")
			}
		}
	}
}

// written returns the options of a block that its file sets, in their sections.
func (l *loader) written(block reflect.Value, path string) map[string]any {
	out := map[string]any{}
	for _, f := range option.Fields(block.Type()) {
		at, field := option.Join(path, f.Name), f.In(block)
		switch _, given := l.source[at]; {
		case f.Kind == option.Repeated && field.Len() > 0:
			list := make([]any, field.Len())
			for i := range list {
				list[i] = l.written(field.Index(i), nth(at, i))
			}
			put(out, f.Name, list)
		case f.Kind == option.Attribute && given:
			put(out, f.Name, json.RawMessage(option.Text(f.Value(block))))
		}
	}
	return out
}

// put sets an option, whose name has its sections before it.
func put(options map[string]any, name string, value any) {
	section, rest, nested := strings.Cut(name, ".")
	if !nested {
		options[name] = value
		return
	}
	inner, _ := options[section].(map[string]any)
	if inner == nil {
		inner = map[string]any{}
		options[section] = inner
	}
	put(inner, rest, value)
}

// With returns the configuration of an agent whose files, environment and flags say r,
// together with the cluster's entries. It leaves out entries that do not fit the files, and
// returns why.
func (r Runtime) With(entries []Entry) (Runtime, Problems) {
	var all Problems
	for len(entries) > 0 {
		out, problems := r.merge(entries)
		if len(problems) == 0 {
			return out, all
		}
		all = append(all, problems...)
		entries = without(entries, problems)
	}
	return r, all
}

// without returns the entries that no problem is about. A problem of a file's option is
// about all entries of that kind.
func without(entries []Entry, problems Problems) []Entry {
	sources, kinds := map[string]bool{}, map[string]bool{}
	for _, p := range problems {
		sources[p.Source] = true
		for _, kind := range []string{KindRoute, KindService, KindSession} {
			kinds[kind] = kinds[kind] || !strings.HasPrefix(p.Source, entrySource) && strings.HasPrefix(p.Option, kind)
		}
	}
	rest := slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return sources[e.source()] || kinds[e.Kind] })
	if len(rest) == len(entries) {
		return nil
	}
	return rest
}

func (r Runtime) merge(entries []Entry) (Runtime, Problems) {
	from := newLoader(Host{})
	from.decode("cluster entries", document(entries))
	l := newLoader(Host{})
	l.problems, l.origins = from.allProblems(), maps.Clone(r.Origins)
	l.file = file{r, serviceBlocks(r)}
	// The default route of a single service applies only if no route is written.
	l.file.Routes = slices.DeleteFunc(slices.Clone(r.Routes), func(x route.Route) bool { return !l.isSet("route." + x.Name) })

	root := reflect.ValueOf(&l.file).Elem()
	l.inherit(root, "", from, reflect.ValueOf(from.file), "", Entry{Kind: KindSession, Name: GlobalName})
	for _, x := range from.file.Routes {
		at := "route." + x.Name
		l.inherit(l.block(KindRoute, x.Name), at, from, reflect.ValueOf(x), at, Entry{Kind: KindRoute, Name: x.Name})
	}
	defaults := map[string]service{}
	for _, d := range from.file.Services {
		defaults[d.ID] = d
	}
	for i := range l.file.Services {
		s := &l.file.Services[i]
		if d, given := defaults[s.Name]; given {
			l.inherit(reflect.ValueOf(s).Elem(), "service."+s.ID, from, reflect.ValueOf(d), "service."+d.ID, Entry{Kind: KindService, Name: d.ID})
		}
	}
	l.file.ServiceDefaults = map[string]api.ServiceRegistration{}
	for name, d := range defaults {
		l.file.ServiceDefaults[name] = from.onlyWritten(d)
	}
	l.checkTags(l.file.Session, "")
	l.combine()
	l.file.Origins = l.origins
	l.file.KeepDefaultService(r.DefaultService())
	return l.file.Runtime, l.allProblems()
}

// inherit gives a block the options that an entry sets and no other source does. At and was are
// the paths of the block and of the entry's block.
func (l *loader) inherit(block reflect.Value, at string, from *loader, given reflect.Value, was string, e Entry) {
	origin := Origin{Source: e.source()}
	if _, written := l.origins[at]; at != "" && !written {
		l.origins[at] = origin
	}
	for _, f := range option.Fields(block.Type()) {
		own, theirs := option.Join(at, f.Name), option.Join(was, f.Name)
		switch f.Kind {
		case option.Attribute:
			if _, set := from.source[theirs]; !set || l.isSet(own) {
				continue
			}
			l.origins[own] = origin
		case option.Repeated:
			if _, set := from.source[nth(theirs, 0)]; !set || l.isSet(nth(own, 0)) {
				continue
			}
			for path := range from.source {
				if rest, inside := strings.CutPrefix(path, theirs+"["); inside {
					l.origins[own+"["+rest] = origin
				}
			}
		default:
			continue
		}
		f.In(block).Set(f.In(given))
	}
}

// serviceBlocks returns the blocks that define the services of a configuration. Checks
// that are not written are omitted.
func serviceBlocks(r Runtime) (out []service) {
	for _, s := range r.Services {
		block := service{s, s.Checks == nil || len(s.Checks) > 0}
		if _, written := r.Origins[nth("service."+s.ID+".check", 0)]; !written {
			block.Checks = nil
		}
		out = append(out, block)
	}
	return out
}
