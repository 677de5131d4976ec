package request

import (
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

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
	c.Log.Remark(d, "after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private")
}

// RateUser stands for the routes that count one client's requests together: those of a location, or of one of its conditions.
type RateUser struct {
	Location *site.Scope
	When     string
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
// Needed by: listen [::]:80; deny 2001:db8::1;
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
