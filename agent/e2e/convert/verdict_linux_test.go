package convert

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const maxExamples = 6 // for each file

// verdict is the result for a file. A later one is worse.
type verdict int

const (
	same verdict = iota
	unjudged
	reported
	silent
	guardLost
	invalid
)

func (v verdict) String() string {
	return [...]string{"same", "cannot be judged", "differs and reported", "DIFFERS SILENTLY", "GUARD LOST", "NO VALID OUTPUT"}[v]
}

type result struct {
	Verdict             verdict
	Reason              string   // why it cannot be judged, or what is wrong with the output
	Messages            []string // of the converter
	Output              string
	Requests, Differing int
	Examples            []string
	Denied              []string // the targets for which only Rondel responds with 403
	Switches            []string // see switchesOf
}

// judge compares the answers. It keeps the worst differences as examples, one of each kind.
func (r *result) judge(exchanges []*exchange) {
	examples, kinds := map[verdict][]string{}, map[string]bool{}
	markForbiddenScripts(exchanges)
	for _, e := range exchanges {
		r.Requests++
		if maps.Equal(e.nginx, e.rondel) {
			continue
		}
		if e.rondel["status"] == "403" && e.nginx["status"] != "403" {
			r.Denied = append(r.Denied, cmp.Or(e.target, e.uri))
		}
		e.guarded, e.refuses = e.isGuarded(), e.rondel.isError()
		nginx, rondel := maps.Clone(e.nginx), maps.Clone(e.rondel)
		for _, rule := range rules {
			if nginx["status"] != "no connection" && !e.runsForbidden { // nothing excuses that, or an answer at a port that nginx has closed
				rule(e)
			}
		}
		names := differing(e.nginx, e.rondel)
		if len(names) == 0 {
			continue
		}
		r.Differing++
		v := silent
		isForbidden := nginx["status"] == "403" && nginx["body"] != notAScript && !e.lacksIndex && !e.isForPage && !e.isDirectory // perhaps by the guard of a new path
		isForbidden = isForbidden || nginx["body"] == notAScript && strings.HasSuffix(rondel["file"], e.path)
		getsErrorScript := e.isDisguised && nginx["SCRIPT_FILENAME"] != "" && nginx["SCRIPT_FILENAME"] == rondel["SCRIPT_FILENAME"]
		isForbidden = isForbidden || nginx["file"] != "" && nginx["file"] == rondel["SCRIPT_FILENAME"] // nginx sends it, so it must not run
		if (e.guarded || isForbidden || e.runsForbidden) && !getsErrorScript && rondel["status"] < "300" && rondel["file"]+rondel["upstream"]+rondel["body"] != "" {
			v = guardLost
		} else if r.explains(e, names) {
			v = reported
		}
		r.Verdict = max(r.Verdict, v)
		if kind := fmt.Sprint(v, names, nginx["status"], rondel["status"]); !kinds[kind] {
			kinds[kind] = true
			examples[v] = append(examples[v], fmt.Sprintf("%s (%s): %s\n  nginx:  %s\n  rondel: %s", e.request, e.stage, v, nginx.show(names), rondel.show(names)))
		}
	}
	r.Examples = slices.Concat(examples[guardLost], examples[silent], examples[reported])
	r.Examples = r.Examples[:min(len(r.Examples), maxExamples)]
}

// markForbiddenScripts finds the requests for which Rondel runs a script that nginx never runs, not even for the script's own path.
func markForbiddenScripts(exchanges []*exchange) {
	type ask struct {
		request
		stage string
	}
	isAsked, isRun := map[ask]bool{}, map[string]bool{}
	for _, e := range exchanges {
		asked := ask{e.request, e.stage}
		if asked.target == asked.uri { // a probe has both
			asked.target = ""
		}
		isAsked[asked], isRun[e.nginx["SCRIPT_FILENAME"]] = true, true
	}
	for _, e := range exchanges {
		own, script := ask{e.request, e.stage}, e.rondel["SCRIPT_FILENAME"]
		own.uri, own.target = strings.TrimPrefix(script, e.rondel["DOCUMENT_ROOT"]), ""
		if name := e.rondel["SCRIPT_NAME"]; strings.HasSuffix(name, own.uri) { // an alias has a prefix
			own.uri = name
		}
		e.runsForbidden = script != "" && !isRun[script] && own.uri != e.uri && isAsked[own]
	}
}

func differing(a, b answer) []string {
	names := slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return a[name] == b[name] })
}

// show returns the status, who answered, and the values of these names.
func (a answer) show(names []string) string {
	text := a["status"]
	for _, name := range unique(append([]string{"file", "upstream", "SCRIPT_FILENAME"}, names...)) {
		if a[name] != "" && name != "status" {
			text += fmt.Sprintf(", %s %.120q", name, a[name])
		}
	}
	return text
}

// isGuarded reports whether nginx has rejected a request because of a guard, and not for lack of a file.
func (e *exchange) isGuarded() bool {
	status := e.nginx["status"]
	if e.isDisguised {
		status = "403"
	}
	if !e.nginx.isError() && !e.isDisguised || e.nginx["body"] == notAScript || e.nginx["body"] == noScript || e.lacksIndex || e.isForPage {
		return false
	}
	return slices.ContainsFunc(e.config.all("deny", "auth_basic", "auth_request", "internal", "return", "ssl_verify_client"), func(d *node) bool {
		statuses := map[string]string{"deny": "403", "auth_basic": "401", "auth_request": "401 403", "internal": "404", "ssl_verify_client": "400", "return": d.arg(0)}
		if d.name == "internal" && (e.passesInternal || e.isRewrittenByServer()) || d.name == "return" && e.passesReturns && status == "404" {
			return false
		}
		// A 403 for what is no directory can only come from a guard, perhaps that of a rewrite's target.
		isCertain := status == "401" || status == "403" && !strings.HasSuffix(e.path, "/")
		return slices.Contains(strings.Fields(statuses[d.name]), status) && (isCertain || e.mayReach(d))
	})
}

// isRewrittenByServer reports whether a server's own rewrite changes the path. nginx then takes the request for an internal one.
func (e *exchange) isRewrittenByServer() bool {
	return slices.ContainsFunc(e.config.all("rewrite"), func(d *node) bool {
		isLoose := strings.Contains(d.arg(0), "(?") // the rig's pattern may match more
		return d.parent.name == "server" && len(e.config.servers()) == 1 && !isLoose && d.pattern.MatchString(e.path)
	})
}

// mayReach reports whether all blocks around a directive may take the request.
func (e *exchange) mayReach(d *node) bool {
	for block := d.parent; block != nil; block = block.parent {
		if block.name == "location" && !block.mayTake(e.path) || block.name == "server" && e.passesOver(block) {
			return false
		}
	}
	return true
}

// passesOver reports whether the request's host is the name of another server, and not of this one.
func (e *exchange) passesOver(server *node) bool {
	hasName := func(server *node) bool {
		host := e.usualHost(e.url().Host)
		_, domain, _ := strings.Cut(host, ".")
		names := []string{host, "." + host, "*." + domain, "." + domain}
		return slices.ContainsFunc(server.firstArgs("server_name"), func(name string) bool { return slices.Contains(names, strings.ToLower(name)) })
	}
	return !hasName(server) && slices.ContainsFunc(e.config.servers(), hasName)
}
