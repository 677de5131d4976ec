package site

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// MayReject reports whether a block, or one within it, has a directive that may reject requests.
func MayReject(block []*Directive) bool {
	return slices.ContainsFunc(block, func(d *Directive) bool {
		switch d.Name {
		case "return":
			return strings.HasPrefix(d.Arg(0), "4") || strings.HasPrefix(d.Arg(0), "5")
		case "try_files":
			return strings.HasPrefix(lastArg(d), "=4") && lastArg(d) != "=404"
		case "auth_basic", "auth_request":
			return d.Arg(0) != "off"
		case "deny", "auth_basic_user_file", "internal":
			return true
		}
		return RowOfLine(d).effect == guard || MayReject(d.Block)
	})
}

func (s *Scope) MayReject() bool { return MayReject(s.Directive.Block) }

// IsGuarded reports whether a server has, or inherits, anything that may reject requests.
func (s *Server) IsGuarded() bool { return s.MayReject() || s.Parent.hasRules() }

// hasRules reports whether a block, or one around it, has address rules or a login that locations inherit.
func (s *Scope) hasRules() bool {
	return s != nil && (s.Parent.hasRules() || slices.ContainsFunc(s.Directive.Block, func(d *Directive) bool { return d.Block == nil && MayReject([]*Directive{d}) }))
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

// RefusesBy reports whether a step of the scope is a return that clients get an error from.
func (s *Scope) RefusesBy(d *Directive) bool {
	status, _ := strconv.Atoi(d.Arg(0)) // otherwise it is a URL
	return d.Name == "return" && status >= 400 && !s.Replaces(status)
}

// LostGuard returns a guard in force that cannot be kept, or nil.
func (s *Scope) LostGuard(scheme string) *Directive {
	for outer := s; outer != nil; outer = outer.Parent {
		for _, d := range outer.Guards {
			if s.IsOn(d.Name) && (scheme == "https" || !strings.HasPrefix(d.Name, "ssl_")) {
				return d
			}
		}
	}
	return nil
}

// GuardTexts returns the arguments of the login and the keys of the rate limits in force.
func (si *Site) GuardTexts(s *Scope) []string {
	texts := []string{s.Last("auth_basic").Arg(0), s.Last("auth_basic_user_file").Arg(0)}
	for _, d := range s.All("limit_req") {
		zone, _ := d.Option("zone")
		texts = append(texts, si.Rates[zone].Arg(0))
	}
	return texts
}

// MustNotBeLeftOut reports whether a location may keep requests out: by itself, by what it inherits, or by where it sends them.
func (si *Site) MustNotBeLeftOut(l *Scope) bool {
	return l.MayReject() || l.Parent.hasRules() || si.TurnsClientsAway(l) || l.LeadsToRules(l.lines()) || slices.ContainsFunc(l.Regexes, si.MustNotBeLeftOut)
}

// TurnsClientsAway reports whether a location has a condition that sends some clients elsewhere, as to a login.
// Needed by: location ~ (?<!a)b { if ($cookie_a) { return 302 /login; } }
func (si *Site) TurnsClientsAway(l *Scope) bool {
	return slices.ContainsFunc(l.Script.Steps, func(st *Step) bool {
		return st.Body != nil && st.RedirectsOrRewrites() && si.IsAboutClients(st.Directive)
	})
}

// LeadsToRules reports whether one of a scope's lines may reject a request, or send it to a location that may, other than the known ones.
// Such a line is a guard even without a rule of its own, so the converter may not leave it out.
// Needed by: location ~ (?<!a)b { try_files $uri @a; } location @a { deny all; }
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

// Needed by: location ~ (?<!a)\.css$ { error_page 404 = @a; } location @a { return 404; }
func (l *Scope) onlyReportsFailure() bool {
	if len(l.Script.Steps) == 0 {
		return false
	}
	first := l.Script.Steps[0].Directive
	return first.Name == "return" && (first.Arg(0) == "404" || strings.HasPrefix(first.Arg(0), "5"))
}

// IsFileCheck reports whether a directive is a test of a file that keeps nobody in particular out, as for a missing script or for maintenance.
// Needed by: location ~ (?<!a)\.css$ { try_files $uri @a; } location @a { if (-f /down) { return 503; } }
func IsFileCheck(d *Directive) bool {
	if d.Name != "if" || len(d.Args) != 2 || len(d.Block) != 1 || d.Block[0].Name != "return" {
		return false
	}
	status := d.Block[0].Arg(0)
	return strings.HasPrefix(status, "5") || status == "404" && slices.Contains(OwnFile, d.Arg(1))
}

// AddressRules are allow and deny without their order, in which the first that matches decides.
type AddressRules struct {
	Allow, Deny  []netip.Prefix // deny lacks what an earlier line allows
	Open, Closed bool           // by "allow all" or "deny all"
}

var (
	AllIPv4    = netip.MustParsePrefix("0.0.0.0/0")
	allIPv6    = netip.MustParsePrefix("::/0")
	MappedIPv4 = netip.MustParsePrefix("::ffff:0:0/96")
)

// ParseNetwork reads a network or a single address.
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
