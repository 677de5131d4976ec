package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// access says who may have a scope's answer.
type access struct {
	draft.Guards
	closed bool        // nobody
	lost   *draft.Note // nobody, because a guard cannot be kept
}

func lostAccess(d *site.Directive, reason string) access {
	return access{lost: new(site.DenialNote(d, reason))}
}

// accessOf returns the address rules and logins in force.
func accessOf(r request.Request) (g access) {
	s := r.Scope
	if d := s.LostGuard(r.Listener.Scheme()); d != nil {
		return lostAccess(d, answer.WhyLost(d))
	}
	rules, bad := readAddresses(s.All("allow"))
	if bad != nil {
		return lostAccess(bad, "this is no plain address or network, or the rules are too many: write allow and deny by hand")
	}
	if reason := r.Site.WhyOtherClient(r.Server); reason != "" && len(rules.Allow)+len(rules.Deny) > 0 {
		return lostAccess(s.Last("allow"), reason)
	}
	rules = r.FitFamilies(rules)
	if file := s.Last("auth_basic_user_file"); file != nil && s.IsOn("auth_basic") {
		realm, name := r.Expand(s.Last("auth_basic").Arg(0)), r.Expand(file.Arg(0))
		if !tmpl.IsFixed(realm + name) {
			return lostAccess(s.Last("auth_basic"), r.Site.Lacks(s.Last("auth_basic"), realm+name))
		}
		if realm != "off" {
			g.Login = draft.Login{File: r.Site.InDir(name), Realm: strings.NewReplacer(`"`, "'", `\`, "/").Replace(realm)}
		}
	}
	if s.IsOn("auth_request") {
		if reason := authRequest(r, &g.Login); reason != "" {
			return lostAccess(s.Last("auth_request"), reason)
		}
	}
	switch satisfy := s.Last("satisfy"); {
	case satisfy.Arg(0) != "any" || g.Login == draft.Login{}:
		if rules.Closed && rules.Allow == nil {
			return access{closed: true}
		}
		g.Allow, g.Deny = rules.Lists()
	case g.Login.File != "" && g.Login.URL != "": // Needed by: location / { satisfy any; auth_basic a; auth_basic_user_file /u; auth_request /b; } location = /b { proxy_pass http://app; }
		return lostAccess(satisfy, "a route with two logins needs both: let the login server also accept the password")
	case rules.Open && rules.Deny == nil:
		g.Login = draft.Login{}
	default:
		g.SkipFrom = site.Texts(rules.Allowed())
	}
	return g
}

// hasStricterRules reports whether a location may reject a request that has passed these guards.
func hasStricterRules(r request.Request, l *site.Scope, passed draft.Guards) bool {
	r.Scope = l
	own := accessOf(r)
	hasOtherGuards := own.lost != nil || own.closed || !passed.Include(own.Guards)
	return hasOtherGuards || l.Limit != nil || l != r.Server.Scope && slices.ContainsFunc(l.Script.Steps, mayReject)
}

func mayReject(st *site.Step) bool { return site.MayReject([]*site.Directive{st.Directive}) }

// authRequest adds the URL that auth_request asks and its headers to a login, or returns why forward_auth would ask something else.
func authRequest(r request.Request, login *draft.Login) (reason string) {
	const byHand = ": write forward_auth by hand"
	path := r.Scope.Last("auth_request").Arg(0)
	l, regexes := r.Server.Descend(path, true)
	last := lastOfSubrequest(l)
	takesPath := func(l *site.Scope) bool { return l.Regex.Matches(path) }
	if strings.ContainsAny(path, "$?") || slices.ContainsFunc(regexes, takesPath) || len(l.Path) > len(path) || !onlyForwards(last) {
		return "forward_auth needs a location with a path and nothing but proxy_pass" + byHand
	}
	// The server's own if and rewrite also run for the subrequest, which has another path and no query.
	r.Found.Entered[l], r.Scope = true, r.Server.Scope
	passed := map[string]bool{} // the conditions under which they have already answered the request itself
	for _, a := range runSteps(r, r.Server.Script.General, func(request.Request) []answer.Answer { return nil }) {
		passed[draft.Key(a.When)] = passed[draft.Key(a.When)] || a.Pattern == r.Pattern && draft.Key(a.When) != draft.Key(r.When)
	}
	r.URI, r.Query = path, ""
	var arrivals []request.Request
	arrive := func(r request.Request) []answer.Answer {
		arrivals = append(arrivals, r)
		return nil
	}
	for _, a := range runSteps(r, r.Server.Script.General, arrive) {
		if !passed[draft.Key(a.When)] { // Needed by: if ($args = "") { return 403; } location / { auth_request /b; } location = /b { proxy_pass http://app; }
			return "the server's own if or rewrite answers this subrequest" + byHand
		}
	}
	if l.MaxBody().IsBelow(r.MaxBody) { // Needed by: location / { client_max_body_size 2m; auth_request /b; } location = /b { proxy_pass http://app; }
		r.Conv.Log.Report(l.Directive, "a request with a body above "+string(l.MaxBody())+" passes, where nginx fails with 500: raise client_max_body_size in this location, or lower request_body in the routes with the login")
	}
	scheme, address, uri := cutURL(last.Handler.Arg(0))
	if up := r.Site.Upstreams[address]; up != nil {
		address = ""
		if servers := slices.DeleteFunc(slices.Clone(up.Block), func(d *site.Directive) bool { return d.Name != "server" }); len(servers) == 1 {
			address = servers[0].Arg(0)
		}
	}
	if address == "" || strings.HasPrefix(address, "unix:") || strings.Contains(last.Handler.Arg(0), "$") {
		return "forward_auth needs one fixed URL, with a host and a port" + byHand
	}
	if uri != "" {
		path = uri + path[len(l.Path):]
	}
	login.URL = scheme + "://" + address + path
	for i, sub := range arrivals {
		sub.Scope = last
		headers, reason := request.AuthHeaders(sub.Set("proxy_host", hostOf(scheme, address)))
		switch {
		case reason != "":
			return reason
		case sub.URI != r.URI || i > 0 && headers != login.Headers: // Needed by: rewrite ^/b$ /c; location / { auth_request /b; } location = /b { proxy_pass http://app; }
			return "the server's own if or rewrite changes this subrequest" + byHand
		}
		login.Headers = headers
	}
	return ""
}

// lastOfSubrequest returns the named location that "try_files /dev/null @name" hands all requests of a location to, or else the location itself.
// Needed by: location / { auth_request /b; } location = /b { try_files /dev/null @b; } location @b { proxy_pass http://app; }
func lastOfSubrequest(l *site.Scope) *site.Scope {
	tries := l.Own["try_files"]
	isRootDirectory := l.Last("root").Arg(0) == "/" // there, nginx finds the candidate
	if tries == nil || len(tries[0].Args) != 2 || tries[0].Arg(0) != "/dev/null" || isRootDirectory || mayStopSubrequest(l) {
		return l
	}
	return cmp.Or(l.Server.ByName[tries[0].Arg(1)], l)
}

func mayStopSubrequest(l *site.Scope) bool {
	return len(l.Script.Steps)+len(l.Guards)+len(l.Own["allow"]) > 0 || l.Limit != nil
}

// onlyForwards reports whether a location passes a subrequest on, with the client's headers, and does nothing else.
func onlyForwards(l *site.Scope) bool {
	changes := l.Last("proxy_pass_request_headers").Arg(0) == "off" || l.Last("proxy_method") != nil || l.Last("proxy_set_body") != nil
	return l.Handler != nil && l.Handler.Name == "proxy_pass" && !mayStopSubrequest(l) && l.Own["try_files"] == nil && !changes
}

// maxAddressWork limits the pairs of a denied network and an earlier allowed one.
const maxAddressWork = 1_000_000

// readAddresses also returns the first line that cannot be read.
func readAddresses(lines []*site.Directive) (rules site.AddressRules, bad *site.Directive) {
	work := 0
	for _, d := range lines {
		n, ok := site.ParseNetwork(d.Arg(0))
		switch {
		case d.Arg(0) == "all":
			rules.Open, rules.Closed = d.Name == "allow", d.Name == "deny"
			return rules, nil
		case d.Arg(0) == "unix:":
		case !ok, n.Addr().Is4In6(), work > maxAddressWork: // for nginx, no client over IPv4 is in a network such as ::ffff:10.0.0.0/104
			return rules, d
		case d.Name == "allow":
			rules.Allow = append(rules.Allow, n)
		default:
			parts := site.Subtract(n, rules.Allow)
			rules.Deny, work = append(rules.Deny, parts...), work+len(parts)*len(rules.Allow)
		}
	}
	return rules, nil
}
