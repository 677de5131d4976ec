package nginx

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// mayReject reports whether a block, or one within it, has a directive that may reject requests.
func (s *scope) mayReject() bool { return mayReject(s.d.Block) }

// isGuarded reports whether a server has, or inherits, anything that may reject requests.
func (s *server) isGuarded() bool { return s.mayReject() || s.parent.hasRules() }

// hasRules reports whether a block, or one around it, has address rules or a login that locations inherit.
func (s *scope) hasRules() bool {
	return s != nil && (s.parent.hasRules() || slices.ContainsFunc(s.d.Block, func(d *directive) bool { return d.Block == nil && mayReject([]*directive{d}) }))
}

func mayReject(block []*directive) bool {
	return slices.ContainsFunc(block, func(d *directive) bool {
		switch d.Name {
		case "return":
			return strings.HasPrefix(d.Arg(0), "4") || strings.HasPrefix(d.Arg(0), "5")
		case "try_files":
			last := d.Arg(max(len(d.Args)-1, 0))
			return strings.HasPrefix(last, "=4") && last != "=404"
		case "auth_basic", "auth_request":
			return d.Arg(0) != "off"
		case "deny", "auth_basic_user_file", "internal":
			return true
		}
		return rowOfLine(d).effect == guard || mayReject(d.Block)
	})
}

// refuses reports whether a block has a return that blames the client.
func refuses(block []*directive) bool {
	return slices.ContainsFunc(block, func(d *directive) bool { return d.Name == "return" && strings.HasPrefix(d.Arg(0), "4") })
}

// refusesAll reports whether a location does nothing but reject every request.
func (s *scope) refusesAll() bool {
	block := slices.DeleteFunc(slices.Clone(s.d.Block), func(d *directive) bool { return rowOf(d.Name).effect == harmless || d.Name == "internal" })
	isOther := func(d *directive) bool { return !refuses([]*directive{d}) && (d.Name != "deny" || d.Arg(0) != "all") }
	return len(block) > 0 && !slices.ContainsFunc(block, isOther) && s.last("satisfy").Arg(0) != "any"
}

// hasStricterRules reports whether a location may reject a request that has passed these guards.
func hasStricterRules(r request, l *scope, passed draft.Guards) bool {
	r.scope = l
	own := accessOf(r)
	isRejection := func(st *step) bool { return mayReject([]*directive{st.d}) }
	return own.lost != nil || own.closed || !passed.Include(own.Guards) || l.limit != nil || l != r.server.scope && slices.ContainsFunc(l.script.steps, isRejection)
}

// access says who may have a scope's answer.
type access struct {
	draft.Guards
	closed bool        // nobody
	lost   *draft.Note // nobody, because a guard cannot be kept
}

func lostAccess(d *directive, reason string) access {
	n := denialNote(d, reason)
	return access{lost: &n}
}

// unlessLostGuard returns an answer, or its denial if a directive in force may reject requests before it.
func (r request) unlessLostGuard(a answer) answer {
	if d := r.scope.lostGuard(r.listener.scheme()); d != nil {
		return r.deny(d, whyLost(d))
	}
	return a
}

func whyLost(d *directive) string {
	if d.Name == "location" {
		return "its regular expression has no form in RE2, so a wider one stands for it: write the pattern by hand, and each exception as a route with a lower order"
	}
	return rowOfLine(d).differs
}

// accessOf returns the address rules and logins in force.
func accessOf(r request) (g access) {
	s := r.scope
	if d := s.lostGuard(r.listener.scheme()); d != nil {
		return lostAccess(d, whyLost(d))
	}
	rules, bad := readAddresses(s.all("allow"))
	if bad != nil {
		return lostAccess(bad, "this is no plain address or network, or the rules are too many: write allow and deny by hand")
	}
	if reason := r.site.whyOtherClient(r.server); reason != "" && len(rules.allow)+len(rules.deny) > 0 {
		return lostAccess(s.last("allow"), reason)
	}
	rules = r.fitFamilies(rules)
	if file := s.last("auth_basic_user_file"); file != nil && s.isOn("auth_basic") {
		realm, name := r.expand(s.last("auth_basic").Arg(0)), r.expand(file.Arg(0))
		if !isFixed(realm + name) {
			return lostAccess(s.last("auth_basic"), r.site.lacks(s.last("auth_basic"), realm+name))
		}
		if realm != "off" {
			g.Login = draft.Login{File: r.site.inDir(name), Realm: strings.NewReplacer(`"`, "'", `\`, "/").Replace(realm)}
		}
	}
	if s.isOn("auth_request") {
		if reason := authRequest(r, &g.Login); reason != "" {
			return lostAccess(s.last("auth_request"), reason)
		}
	}
	switch satisfy := s.last("satisfy"); {
	case satisfy.Arg(0) != "any" || g.Login == draft.Login{}:
		if rules.closed && rules.allow == nil {
			return access{closed: true}
		}
		g.Allow, g.Deny = rules.lists()
	case g.Login.File != "" && g.Login.URL != "":
		return lostAccess(satisfy, "a route with two logins needs both: let the login server also accept the password")
	case rules.open && rules.deny == nil:
		g.Login = draft.Login{}
	default:
		g.SkipFrom = texts(rules.allowed())
	}
	return g
}

const loginNote = "after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private"

// noteLogin says once what a login adds to requests and responses.
func (c *conversion) noteLogin(s *scope) {
	if c.hasLogin {
		return
	}
	c.hasLogin = true
	d := s.last("auth_basic")
	if s.isOn("auth_request") {
		d = s.last("auth_request")
	}
	c.log.Remark(d, loginNote)
}

// rateUser stands for the routes that count one client's requests together: those of a location, or of one of its conditions.
type rateUser struct {
	location *scope
	when     string
}

// addRate adds limit_req. One that cannot be kept is only reported.
func addRate(r request, a *answer) {
	if r.scope.isOn("limit_req_dry_run") {
		return
	}
	for _, d := range r.scope.all("limit_req") {
		name, _ := d.Option("zone")
		zone, rate := r.site.rates[name], ""
		if zone != nil {
			rate, _ = zone.Option("rate")
		}
		number, unit, _ := strings.Cut(rate, "r/")
		requests, _ := strconv.Atoi(number)
		extra, _ := d.Option("burst")
		burst, _ := strconv.Atoi(extra)
		key := r.expand(zone.Arg(0))
		if zone != nil && key == "" { // nginx does not count these requests
			continue
		}
		if key != unknown("binary_remote_addr") && key != unknown("remote_addr") || requests < 1 || requests > 1e6 || burst < 0 || burst >= 1e5 || a.Rate.Requests > 0 {
			a.Notes = append(a.Notes, note(d, "requests are not limited by this: a route has one limit, by the client's address: write rate_limit by hand if that will do"))
			continue
		}
		if a.Rate = (draft.Rate{Requests: requests, Burst: burst + 1}); unit == "m" {
			a.Rate.Per = "1m"
		}
		user := rateUser{location: r.scope.location()}
		if r.site.maps[nameOf(zone.Arg(0))] != nil { // otherwise the route without a condition counts for all
			user.when = draft.Key(r.when.With(draft.Client, nil))
		}
		if _, atOnce := d.Option("nodelay"); burst > 0 && !atOnce {
			a.Notes = append(a.Notes, note(d, "a burst passes at once instead of being delayed, each route counts for itself, and further requests get 429: check that the application can take a whole burst, and that no client relies on 503"))
		} else if r.scope.last("limit_req_status").Arg(0) != "429" {
			a.Notes = append(a.Notes, note(d, "requests above the limit get 429 instead of 503, and each route counts for itself: check that no client or monitor relies on 503"))
		} else if first, isUsed := r.conv.rateUsers[name]; isUsed && first != user {
			a.Notes = append(a.Notes, note(d, "each route counts for itself, where nginx counts once for all locations and conditions: lower the limits if their sum matters"))
		} else {
			r.conv.rateUsers[name] = user
			a.Notes = append(a.Notes, remark(d, "each route counts for itself"))
		}
	}
}
