package request

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

const loginNote = "after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private"

// NoteLogin says once what a login adds to requests and responses.
func (c *Conversion) NoteLogin(s *site.Scope) {
	if c.hasLogin {
		return
	}
	c.hasLogin = true
	d := s.Last("auth_basic")
	if s.IsOn("auth_request") {
		d = s.Last("auth_request")
	}
	c.Log.Remark(d, loginNote)
}

// RateUser stands for the routes that count one client's requests together: those of a location, or of one of its conditions.
type RateUser struct {
	Location *site.Scope
	When     string
}

// neverSent matches the paths of the files that no route sends.
var neverSent = pattern.Must(`/[.]|[.]php(/|$)`)

// rivalsOf returns the other locations that nginx may choose for a download below a location's prefix.
func rivalsOf(patterns *pattern.Comparer, l *site.Scope) (rivals []*site.Scope) {
	prefix := strings.TrimSuffix(l.DownloadPrefix(), "/") + "/"
	around, regexes := l.Server.Descend(prefix, false)
	if own := slices.Index(regexes, l); own >= 0 {
		regexes = slices.Concat(regexes[:own], l.Regexes)
	} else if l.Regex != nil {
		return []*site.Scope{around}
	}
	for _, o := range regexes {
		if below := patterns.Prefix(prefix); patterns.Overlap(below, o.Regex) && !patterns.Covers(neverSent, below, o.Regex) {
			rivals = append(rivals, o)
		}
	}
	for _, o := range l.Server.Locations {
		if o != l && strings.HasPrefix(o.Path, prefix) {
			rivals = append(rivals, o)
		}
	}
	return rivals
}

// DownloadDirectory is an entry of the option accel_redirect.
type DownloadDirectory struct {
	Location *site.Scope
	Rivals   []*site.Scope
	LostTo   *site.Scope // the location or a rival, because of whose rules a route lacks the entry
}

// DownloadDirectories returns those of a server.
func (c *Conversion) DownloadDirectories(s *site.Server) []*DownloadDirectory {
	found := c.FindingsOf(s)
	if found.downloads == nil {
		found.downloads = []*DownloadDirectory{}
		for _, l := range s.Internals {
			if l.DownloadPrefix() != "" {
				found.downloads = append(found.downloads, &DownloadDirectory{Location: l, Rivals: rivalsOf(c.Patterns, l)})
			}
		}
	}
	return found.downloads
}

// ReportRivals reports the downloads that nginx may reject, or give another location. It must be called after all requests have been followed.
func (c *Conversion) ReportRivals(s *site.Server) {
	const remedy = ": if that is not meant, write this location with ^~ and a prefix"
	found := c.FindingsOf(s)
	for _, d := range found.downloads {
		// A prefix within a prefix gets its own entry, and the longest counts in the option as it does in nginx.
		isUnlisted := func(l *site.Scope) bool { return d.Location.Regex != nil || l.Regex != nil || l.DownloadPrefix() == "" }
		var text string
		switch i := slices.IndexFunc(d.Rivals, isUnlisted); {
		case d.LostTo == d.Location && d.Location.RefusesAll(): // nginx sends no download either
			continue
		case d.LostTo == d.Location:
			text = "X-Accel-Redirect cannot lead here from a location that lacks the access rules of this one, because Rondel applies none to a download: give both the same rules"
		case d.LostTo != nil && d.LostTo.Regex == nil:
			text = fmt.Sprintf("X-Accel-Redirect cannot lead here, because line %d may reject a download: if that is not meant, give that location a path outside this one", d.LostTo.Directive.Line)
		case d.LostTo != nil:
			text = fmt.Sprintf("X-Accel-Redirect cannot lead here, because line %d may reject a download", d.LostTo.Directive.Line) + remedy
		case i >= 0:
			text = fmt.Sprintf("all downloads come from here, although nginx gives some the location of line %d", d.Rivals[i].Directive.Line) + remedy
		default:
			continue
		}
		n := site.Note(d.Location.Directive, text)
		n.Minor = found.Entered[d.Location] // the location is then likely to be only for a rewrite
		c.Log.Add(n)
	}
}

// sentToAuth are the headers that forward_auth sets, each with the values of nginx that mean the same.
var sentToAuth = map[string][]string{
	"x-forwarded-for":    {tmpl.Unknown("remote_addr"), tmpl.Unknown("proxy_add_x_forwarded_for")},
	"x-real-ip":          {tmpl.Unknown("remote_addr")},
	"x-forwarded-host":   {tmpl.HostHeader, tmpl.Host},
	"x-forwarded-proto":  {tmpl.Scheme},
	"x-forwarded-method": {tmpl.Unknown("request_method")},
	"x-original-method":  {tmpl.Unknown("request_method")},
	"x-forwarded-uri":    {tmpl.Target},
	"x-original-uri":     {tmpl.Target},
	"x-original-url":     {tmpl.Scheme + "://" + tmpl.HostHeader + tmpl.Target, tmpl.Scheme + "://" + tmpl.Host + tmpl.Target},
}

// AuthHeaders returns draft.Login.Headers, or why forward_auth cannot send them.
func AuthHeaders(r Request) (lines, reason string) {
	headers := map[string]string{}
	for _, d := range r.Scope.All("proxy_set_header") {
		name, value := HeaderName(headers, d.Arg(0)), r.Expand(d.Arg(1))
		lower := strings.ToLower(name)
		written, ok := r.WithPlaceholders(value)
		_, isRepeated := headers[name]
		switch {
		case site.NamesClient.MatchString(value) && r.Site.WhyOtherClient(r.Server) != "":
			return "", "the server may decide by " + d.Arg(0) + ", and " + r.Site.WhyOtherClient(r.Server)
		case slices.Contains(FixedHeaders, lower), slices.ContainsFunc(sentToAuth[lower], func(own string) bool { return r.Settled(own) == r.Settled(value) }):
		case value == tmpl.Unknown("http_"+strings.ReplaceAll(lower, "-", "_")) && (lower == "cookie" || lower == "authorization"):
		case lower == "x-forwarded-proto" && r.Site.IsFromClient(value):
			r.Conv.Log.Add(r.Conv.ForwardingNote(d))
		case ok && site.IsHeader(name, written) && !isRepeated && (lower != "host" || value != ""):
			headers[name] = written
		default:
			return "", "the server may decide by " + d.Arg(0) + ", and forward_auth cannot send this value: set another in its request_headers"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		lines += name + ":" + headers[name] + "\n"
	}
	return lines, ""
}

// FitFamilies returns address rules that hold for the clients of Rondel's listener as the original ones do for nginx's.
func (r Request) FitFamilies(rules site.AddressRules) site.AddressRules {
	// A list of banned networks need not name a family that cannot connect. A load balancer may still report such clients.
	if otherFamily, ok := r.Listener.OtherFamily[r.Server]; ok && len(rules.Deny) > 0 && !rules.Closed && r.Scope.Last("set_real_ip_from") == nil {
		rules.Deny = append(rules.Deny, site.Subtract(otherFamily, rules.Allow)...)
	}
	// At a socket for both families, nginx gives IPv4 clients the rules for IPv6 if there are no others.
	hasIPv4 := rules.Open || rules.Closed || slices.ContainsFunc(slices.Concat(rules.Allow, rules.Deny), site.AllIPv4.Overlaps)
	if r.Listener.IsDualStack && !hasIPv4 && slices.ContainsFunc(rules.Deny, site.MappedIPv4.Overlaps) {
		rules.Deny = append(rules.Deny, site.AllIPv4)
	}
	return rules
}

// knowsClient reports whether the proxy has the text of $remote_addr for a request. On a listener for both families, nginx writes "::ffff:10.0.0.1".
func knowsClient(r Request) bool {
	return r.Site.WhyOtherClient(r.Server) == "" && !r.Listener.IsDualStack
}
