package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/condition"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// runIf follows the requests for which a condition holds, and then the others.
func runIf(r request.Request, st *site.Step, then, otherwise answer.Way) []answer.Answer {
	d := st.Directive
	unsure := func(r request.Request) []answer.Answer { return skipIf(r, st, then, otherwise) }
	if len(d.Args) == 2 {
		if part, states := request.SwitchOf(r, d); part != "" {
			return condition.BySwitch(r, st, part, states, then, otherwise, unsure)
		}
		switch d.Arg(0) {
		case "-f", "-e":
			return condition.ByFile(r, d, then, otherwise, unsure)
		case "!-f", "!-e":
			return condition.ByFile(r, d, otherwise, then, unsure)
		}
	}
	operator, isNegated := strings.CutPrefix(d.Arg(1), "!")
	t := site.Test{Text: d.Arg(2), IsNegated: isNegated}
	r = r.BindMaps(d.Arg(0))
	value, name := r.Expand(d.Arg(0)), tmpl.NameOf(d.Arg(0))
	if r.Site.IsFromClient(value) { // so a load balancer is likely to stand in front
		r.Conv.Log.Add(r.Conv.ForwardingNote(d))
	}
	if name == request.InvalidReferer && r.Referers == nil {
		r.Referers = r.Scope
	}
	switch {
	case name == "fastcgi_script_name" && r.Scope.Last("fastcgi_split_path_info") != nil:
		return unsure(r)
	case len(d.Args) == 1:
		t.IsRegex, t.Regex = true, site.IsSet
	case len(d.Args) == 3 && operator == "=":
		if t.Regex, t.Text = st.Regex, r.Settled(r.Expand(t.Text)); !tmpl.IsFixed(t.Text) {
			return unsure(r)
		}
	case len(d.Args) == 3 && (operator == "~" || operator == "~*"):
		t.IsRegex, t.IgnoresCase, t.Regex = true, operator == "~*", st.Regex
		r = r.WithoutCaptures()
		if matched := otherwise; isNegated && t.HasGroups() { // a match fills the captures, although the block does not apply
			otherwise = func(r request.Request) []answer.Answer { return matched(r.WithLostCaptures()) }
		}
	default:
		return unsure(r)
	}
	if settings := r.Settings[name]; settings != nil {
		return condition.BySettings(r, name, slices.Concat(settings.LastFirst(), request.LastSettings(r, value)), t, then, otherwise, unsure)
	}
	if part := r.RawPart(value); part != "" && condition.SetsFlags(r, st) && r.Conv.ListOf(t) != nil {
		if t.HasGroups() {
			r = r.WithLostCaptures()
		}
		return otherwise(condition.WithSettings(r, st, part, r.Conv.ListOf(t)))
	}
	return condition.ByTest(r, value, t, then, otherwise, unsure)
}

// skipIf continues a request as if a condition that cannot be kept were false, unless it may keep clients out.
func skipIf(r request.Request, st *site.Step, then, otherwise answer.Way) []answer.Answer {
	reason := "the converter cannot translate this condition: write the routes by hand, or let the application decide"
	if m := r.Site.Maps[tmpl.NameOf(st.Directive.Arg(0))]; m != nil {
		reason = "no routes can test " + st.Directive.Arg(0) + " here: " + site.WhyNoMap(m)
	} else if strings.Contains(st.Directive.Arg(1), "~") && st.Regex == nil {
		reason = "the regular expression " + site.HasNoForm
	}
	isAboutFiles := len(st.Directive.Args) == 2 // as for a maintenance page, which keeps nobody in particular out
	file := r.Expand(st.Directive.Arg(1))
	isSwitch := isAboutFiles && !site.NamesPath.MatchString(st.Directive.Arg(1)) && !site.Refuses(st.Directive.Block) && tmpl.IsFixed(strings.ReplaceAll(file, tmpl.Host, ""))
	isCache := isAboutFiles && !st.RedirectsOrRewrites() && !st.Body.MayReject() && !tmpl.IsUnknown(file) && file != r.ValueOf("request_filename") // a copy of the page, which is taken to be missing
	if isSwitch {
		reason = "a route can only test with -f, -d or -e for a file whose absolute path is fixed: write the test in that form"
	} else if st.Body.MayReject() || st.Body.LeadsToRules(st.Body.Own["error_page"]) || request.SortsClients(r, st) {
		return []answer.Answer{answer.Deny(r, st.Directive, reason)}
	}
	skip := func(r request.Request) []answer.Answer {
		for _, inner := range st.Body.Script.Steps {
			if name := tmpl.NameOf(inner.Directive.Arg(0)); inner.Directive.Name == "set" && !isSwitch && !isCache {
				r = r.Set(name, tmpl.Uncertain(name))
			}
		}
		return otherwise(r.With(site.Note(st.Directive, "the block never applies: "+reason)))
	}
	changesWay := func(s *site.Step) bool {
		return s.Directive.Name != "set" || tmpl.NameOf(s.Directive.Arg(0)) == "args" || isSwitch || isCache
	} // other variables are uncertain
	if !slices.ContainsFunc(st.Body.Script.Steps, changesWay) {
		return skip(r)
	}
	applied := func(r request.Request) []answer.Answer {
		return slices.DeleteFunc(then(r), func(a answer.Answer) bool { return a.Status >= 500 && isAboutFiles })
	}
	answers, deniesAll := answer.LeaveOut(r, site.DenialNote(st.Directive, reason), nil, applied, skip)
	onlyIfFileExists := isAboutFiles && !strings.HasPrefix(st.Directive.Arg(0), "!") // without the block, nobody gets that file
	if deniesAll || onlyIfFileExists {
		return answers
	}
	if tmpl.NameOf(st.Directive.Arg(0)) == "uri" { // otherwise clients get those files under other conditions
		answers = answer.HideFiles(r, hiddenBy(r.Patterns, r.Scope, st.Body.Script.Steps, st.TestedPaths()), answers)
	}
	return withPathsToRulesDenied(r, append(st.Body.Rewrites(), st.Body.JumpsBy(st.Body.Own["error_page"])...), answers)
}

// testsFile reports whether a scope may have another answer than 404 for a missing file.
func testsFile(s *site.Scope) bool {
	if tries := s.Own["try_files"]; tries != nil && !slices.Contains(tries[0].Args, "=404") {
		return true
	}
	return slices.ContainsFunc(s.Own["if"], func(d *site.Directive) bool { return slices.Contains(site.OwnFile, d.Arg(1)) })
}
