package condition

import (
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// ByTest follows the requests in which a template passes a test, and then the others.
func ByTest(r request.Request, value string, t site.Test, yes, no, unsure answer.Way) []answer.Answer {
	if t.IsAny {
		return yes(r)
	}
	if name, m := r.Site.MapOf(value); m != nil {
		return testMap(r, name, m, t, yes, no, unsure)
	}
	if settings := request.RefererSettings(r, value); settings != nil {
		return BySettings(r, request.InvalidReferer, settings, t, yes, no, unsure)
	}
	if value == tmpl.IsArgs && !t.IsRegex && t.Text == "" { // it is empty if the query is
		value = tmpl.Query
	}
	if part := r.RawPart(value); part != "" {
		return compareRaw(r, part, t, yes, no, unsure)
	}
	if t.IsNegated {
		yes, no, t.IsNegated = no, yes, false
	}
	if t.IsRegex && t.Regex == nil {
		return unsure(r)
	}
	if value == r.URI && !tmpl.IsFixed(r.Settled(value)) && t.Regex != site.IsSet {
		if p := t.PathPattern(); p != nil {
			return ByPattern(r, p, yes, no, unsure)
		}
		return unsure(r)
	}
	r.Found.ReadsHost = r.Found.ReadsHost || strings.Contains(value, tmpl.Host)
	if value = r.Settled(value); r.Host != "" {
		value = strings.ReplaceAll(value, tmpl.Host, r.Host)
	}
	passes, known := t.Result(value)
	switch {
	case tmpl.IsFixed(value) && t.IsRegex && t.Regex != site.IsSet:
		return splitText(r, t.Regex, value, yes, no)
	case known && passes, t.Regex == site.IsSet && len(r.Lead(value)) > 1, t.Regex == site.IsSet && (r.Lead(value) == "/" || value == tmpl.Host):
		return yes(r)
	case known, !t.IsRegex && !strings.HasPrefix(site.LowerASCII(t.Text), site.LowerASCII(r.Lead(value))):
		return no(r)
	case value == tmpl.Host:
		return compareHost(r, t, yes, no, unsure)
	}
	return compareByLead(r, value, t, yes, no, unsure)
}

// compareByLead is ByTest for a template that begins with a text, as the key "$flag:$uri" does once the flag is known.
func compareByLead(r request.Request, value string, t site.Test, yes, no, unsure answer.Way) []answer.Answer {
	lead, _, _ := strings.Cut(value, "${")
	switch {
	case lead == "", lead == value:
	case !t.IsRegex:
		if rest, ok := strings.CutPrefix(t.Text, lead); ok {
			return ByTest(r, value[len(lead):], site.Test{Text: rest, IgnoresCase: t.IgnoresCase}, yes, no, unsure)
		}
	case !strings.HasPrefix(lead, t.Regex.Lead) && !strings.HasPrefix(t.Regex.Lead, lead):
		return no(r)
	case beginsAll(t.Regex, lead) && t.Regex.NumSubexp() == 0 && t.Regex.Doubts == nil:
		return yes(r)
	case strings.HasPrefix(t.Text, "^"+lead+"/") && strings.HasPrefix(t.Regex.Lead, lead+"/") && !pattern.HasChoice(t.Text) && !strings.Contains(t.Text, "(?<"):
		return ByTest(r, value[len(lead):], site.ExpressionTest("^"+t.Text[len("^"+lead):], t.IgnoresCase), yes, no, unsure)
	}
	return unsure(r)
}

// compareHost tests $host, which is in lower case and has no port.
func compareHost(r request.Request, t site.Test, yes, no, unsure answer.Way) []answer.Answer {
	matched, name := r, t.Text
	if t.IgnoresCase {
		name = site.LowerASCII(name)
	}
	known, isPattern := strings.CutPrefix(r.When.Host, "~")
	switch {
	case known != "" && !isPattern:
		return ByTest(r, known, t, yes, no, unsure)
	case t.IsRegex && known == t.Regex.Source:
		return yes(r.Captured(t.Regex, func(int) string { return tmpl.Unknown(tmpl.HostCapture) }))
	case t.IsRegex && (isPattern || t.Regex.Except != nil):
		return unsure(r)
	case t.IsRegex:
		matched = r.Captured(t.Regex, func(int) string { return tmpl.Unknown(tmpl.HostCapture) })
		matched.When.Host = "~" + t.Regex.Source
	case strings.HasPrefix(name, "["): // an address of IPv6
		return unsure(r)
	case r.Site.Named[name], !site.IsHost(name), isPattern && !pattern.Must(known).Matches(name): // a server's name has routes of its own
		return no(r)
	default:
		matched.When.Host = name
	}
	return append(yes(matched), no(r)...)
}
