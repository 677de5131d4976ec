package site

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// A line without a rule of its own is still a guard if it sends requests to one. The converter may not leave it out.

// MustNotBeLeftOut reports whether a location may keep requests out: by itself, by what it inherits, or by where it sends them.
func (all *Site) MustNotBeLeftOut(l *Scope) bool {
	return l.MayReject() || l.Parent.hasRules() || all.TurnsClientsAway(l) || l.LeadsToRules(l.lines()) || slices.ContainsFunc(l.Regexes, all.MustNotBeLeftOut)
}

// TurnsClientsAway reports whether a location has a condition that sends some clients elsewhere, as to a login.
func (all *Site) TurnsClientsAway(l *Scope) bool {
	return slices.ContainsFunc(l.Script.Steps, func(st *Step) bool {
		return st.Body != nil && st.RedirectsOrRewrites() && all.IsAboutClients(st.Directive)
	})
}

// RedirectsOrRewrites reports whether the block of an if gives requests another answer or path, other than an error.
func (st *Step) RedirectsOrRewrites() bool {
	return slices.ContainsFunc(st.Directive.Block, func(d *Directive) bool {
		return d.Name == "rewrite" || d.Name == "return" && !MayReject([]*Directive{d})
	})
}

// LeadsToRules reports whether one of a scope's lines may reject a request, or send it to a location that may, other than the known ones.
func (s *Scope) LeadsToRules(lines []*Directive, known ...*Scope) bool {
	known = append(known, s.Location(), s.Server.Scope)
	for len(lines) > 0 {
		d := lines[0]
		lines = slices.Clip(lines[1:])
		switch {
		case d.Name == "internal", d.Name == "location", IsFileCheck(d): // the request comes from within, and has its location
		case d.Name == "if":
			lines = append(lines, d.Block...)
		case MayReject([]*Directive{d}):
			return true
		}
		for _, l := range s.Server.LocationsAfter(d) {
			onlyWordsError := d.Name == "error_page" && l.onlyReportsFailure()
			if !slices.Contains(known, l) && !onlyWordsError {
				known, lines = append(known, l), append(lines, l.lines()...)
			}
		}
	}
	return false
}

// onlyReportsFailure reports whether a location begins with a return for something that is missing or has failed.
func (l *Scope) onlyReportsFailure() bool {
	if len(l.Script.Steps) == 0 {
		return false
	}
	first := l.Script.Steps[0].Directive
	return first.Name == "return" && (first.Arg(0) == "404" || strings.HasPrefix(first.Arg(0), "5"))
}

// IsFileCheck reports whether a directive is a test of a file that keeps nobody in particular out, as for a missing script or for maintenance.
func IsFileCheck(d *Directive) bool {
	if d.Name != "if" || len(d.Args) != 2 || len(d.Block) != 1 || d.Block[0].Name != "return" {
		return false
	}
	status := d.Block[0].Arg(0)
	return strings.HasPrefix(status, "5") || status == "404" && slices.Contains(OwnFile, d.Arg(1))
}

// LocationsAfter returns those that a directive is likely to send requests to.
func (s *Server) LocationsAfter(d *Directive) (list []*Scope) {
	if d == nil {
		return nil
	}
	target, newStatus := PageOf(d) // it is the last argument of try_files too
	switch {
	case d.Name == "rewrite" && (&Step{Directive: d}).RedirectStatus() == 0 && d.Arg(2) != "break":
		target = d.Arg(1)
	case d.Name != "try_files" && (d.Name != "error_page" || !TakesStatusOfPage(newStatus)):
		return nil
	}
	for _, form := range s.withLiterals(target) {
		list = append(list, s.locationsOfTarget(form)...)
	}
	return list
}

// locationsOfTarget returns those that a name or a path with variables is likely to get.
func (s *Server) locationsOfTarget(target string) (list []*Scope) {
	if l := s.ByName[target]; l != nil {
		return []*Scope{l}
	}
	if tmpl.Variable.FindString(target) == strings.TrimPrefix(target, "@") && target != "$uri" { // it may be any of the names
		return slices.SortedFunc(maps.Values(s.ByName), func(a, b *Scope) int { return a.Directive.Index - b.Directive.Index })
	}
	if !strings.HasPrefix(target, "/") {
		return nil
	}
	path, _, _ := strings.Cut(tmpl.Variable.ReplaceAllString(strings.NewReplacer("$is_args", "?", "$uri", "/").Replace(target), ""), "?")
	found, regexes := s.Descend(path, true)
	for _, l := range regexes {
		if !l.Regex.Matches(path) {
			continue
		}
		if list = append(list, l); !slices.Contains(s.Loosened, l) { // a wider pattern may match where nginx goes on
			return list
		}
	}
	return append(list, found)
}

// AddressRules are allow and deny without their order, in which the first that matches decides.
type AddressRules struct {
	Allow, Deny  []netip.Prefix // deny lacks what an earlier line allows
	Open, Closed bool           // by "allow all" or "deny all"
}

func ParseNetwork(text string) (netip.Prefix, bool) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(addr, addr.BitLen()), addr.Zone() == ""
	}
	n, err := netip.ParsePrefix(text)
	return n.Masked(), err == nil
}

// Lists returns the options allow and deny of a route.
func (r AddressRules) Lists() (allow, deny []string) {
	if !r.Closed {
		return nil, Texts(r.Deny)
	}
	return Texts(r.Allow), Texts(slices.DeleteFunc(slices.Clone(r.Deny), func(n netip.Prefix) bool { return !slices.ContainsFunc(r.Allow, n.Overlaps) }))
}

// Allowed returns the networks for which an allow decides.
func (r AddressRules) Allowed() (list []netip.Prefix) {
	allow := r.Allow
	if r.Open {
		allow = []netip.Prefix{AllIPv4, allIPv6}
	}
	for _, n := range allow {
		list = append(list, Subtract(n, r.Deny)...)
	}
	return list
}

// Subtract returns the parts of a network that are in none of the others.
func Subtract(n netip.Prefix, others []netip.Prefix) []netip.Prefix {
	var inside []netip.Prefix
	for _, o := range others {
		if o.Overlaps(n) && o.Bits() <= n.Bits() {
			return nil
		} else if o.Overlaps(n) {
			inside = append(inside, o)
		}
	}
	if inside == nil {
		return []netip.Prefix{n}
	}
	bytes := n.Addr().AsSlice()
	bytes[n.Bits()/8] |= 0x80 >> (n.Bits() % 8)
	upper, _ := netip.AddrFromSlice(bytes)
	return append(Subtract(netip.PrefixFrom(n.Addr(), n.Bits()+1), inside), Subtract(netip.PrefixFrom(upper, n.Bits()+1), inside)...)
}

func Texts(networks []netip.Prefix) (list []string) {
	for _, n := range networks {
		if n.IsSingleIP() {
			list = append(list, n.Addr().String())
		} else {
			list = append(list, n.String())
		}
	}
	return list
}

// MayReject reports whether a block, or one within it, has a directive that may reject requests.
func (s *Scope) MayReject() bool { return MayReject(s.Directive.Block) }

// IsGuarded reports whether a server has, or inherits, anything that may reject requests.
func (s *Server) IsGuarded() bool { return s.MayReject() || s.Parent.hasRules() }

// hasRules reports whether a block, or one around it, has address rules or a login that locations inherit.
func (s *Scope) hasRules() bool {
	return s != nil && (s.Parent.hasRules() || slices.ContainsFunc(s.Directive.Block, func(d *Directive) bool { return d.Block == nil && MayReject([]*Directive{d}) }))
}

func MayReject(block []*Directive) bool {
	return slices.ContainsFunc(block, func(d *Directive) bool {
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
		return RowOfLine(d).effect == guard || MayReject(d.Block)
	})
}

// Refuses reports whether a block has a return that blames the client.
func Refuses(block []*Directive) bool {
	return slices.ContainsFunc(block, func(d *Directive) bool { return d.Name == "return" && strings.HasPrefix(d.Arg(0), "4") })
}

// RefusesAll reports whether a location does nothing but reject every request.
func (s *Scope) RefusesAll() bool {
	block := slices.DeleteFunc(slices.Clone(s.Directive.Block), func(d *Directive) bool { return RowOf(d.Name).effect == harmless || d.Name == "internal" })
	isOther := func(d *Directive) bool { return !Refuses([]*Directive{d}) && (d.Name != "deny" || d.Arg(0) != "all") }
	return len(block) > 0 && !slices.ContainsFunc(block, isOther) && s.Last("satisfy").Arg(0) != "any"
}
