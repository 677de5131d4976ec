package answer

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// UnlessLostGuard returns an answer, or its denial if a directive in force may reject requests before it.
func UnlessLostGuard(r request.Request, a Answer) Answer {
	if d := r.Scope.LostGuard(r.Listener.Scheme()); d != nil {
		return Deny(r, d, WhyLost(d))
	}
	return a
}

// WhyLost says why a guard cannot be kept.
func WhyLost(d *site.Directive) string {
	if d.Name == "location" {
		return "its regular expression has no form in RE2, so a wider one stands for it: write the pattern by hand, and each exception as a route with a lower order"
	}
	return site.RowOfLine(d).Differs
}

func (a Answer) accessRules() draft.Guards {
	a.Rate = draft.Rate{}
	return a.Guards
}

// DenyDoubleSlashes rejects the paths with two slashes in a row if "merge_slashes off" lets a server's rules see them. A route
// reads them as one. The default server's directive counts too, since nginx reads the path before the host.
// Needed by: merge_slashes off; location ~ // { deny all; }
func DenyDoubleSlashes(r request.Request) []Answer {
	for _, s := range []*site.Server{r.Listener.Fallback, r.Server} {
		if d := s.Last("merge_slashes"); d.Arg(0) == "off" && r.Server.IsGuarded() {
			r.When = r.When.With(draft.Target, draft.List{`~^[^?]*(/|%2[Ff]){2}`})
			a := Deny(r, d, "their paths have two slashes in a row, which could avoid a rule: remove this route if the rules may read them as one")
			a.At, a.Cites, a.Hint = site.Place(d), nil, "two-slashes"
			return []Answer{a}
		}
	}
	return nil
}

// DenyNames returns the answers that come before those of the default server.
func DenyNames(r request.Request, names []site.LostName) (answers []Answer) {
	for _, name := range names {
		r.When.Host = "~" + name.Hosts.Source
		a := Deny(r, name.Directive, "the server has rules, and "+name.Reason)
		a.At, a.Cites, a.Hint = site.Place(name.Directive), nil, "other-server"
		answers = append(answers, a)
	}
	return answers
}

// addRate adds limit_req. One that cannot be kept is only reported.
func addRate(r request.Request, a *Answer) {
	if r.Scope.IsOn("limit_req_dry_run") {
		return
	}
	for _, d := range r.Scope.All("limit_req") {
		name, _ := d.Option("zone")
		zone, rate := r.Site.Rates[name], ""
		if zone != nil {
			rate, _ = zone.Option("rate")
		}
		number, unit, _ := strings.Cut(rate, "r/")
		requests, _ := strconv.Atoi(number)
		extra, _ := d.Option("burst")
		burst, _ := strconv.Atoi(extra)
		key := r.Expand(zone.Arg(0))
		if zone != nil && key == "" { // nginx does not count these requests
			continue
		}
		isByAddress := key == tmpl.Unknown("binary_remote_addr") || key == tmpl.Unknown("remote_addr")
		isInRange := requests >= 1 && requests <= 1e6 && burst >= 0 && burst < 1e5
		if !isByAddress || !isInRange || a.Rate.Requests > 0 {
			a.Notes = append(a.Notes, site.Note(d, "requests are not limited by this: a route has one limit, by the client's address: write rate_limit by hand if that will do"))
			continue
		}
		if a.Rate = (draft.Rate{Requests: requests, Burst: burst + 1}); unit == "m" {
			a.Rate.Per = "1m"
		}
		user := request.RateUser{Location: r.Scope.Location()}
		if r.Site.Maps[tmpl.NameOf(zone.Arg(0))] != nil { // otherwise the route without a condition counts for all
			user.When = draft.Key(r.When.With(draft.Client, nil))
		}
		if _, atOnce := d.Option("nodelay"); burst > 0 && !atOnce {
			a.Notes = append(a.Notes, site.Note(d, "a burst passes at once instead of being delayed, each route counts for itself, and further requests get 429: check that the application can take a whole burst, and that no client relies on 503"))
		} else if r.Scope.Last("limit_req_status").Arg(0) != "429" {
			a.Notes = append(a.Notes, site.Note(d, "requests above the limit get 429 instead of 503, and each route counts for itself: check that no client or monitor relies on 503"))
		} else if first, isUsed := r.Conv.RateUsers[name]; isUsed && first != user {
			a.Notes = append(a.Notes, site.Note(d, "each route counts for itself, where nginx counts once for all locations and conditions: lower the limits if their sum matters"))
		} else {
			r.Conv.RateUsers[name] = user
			a.Notes = append(a.Notes, site.Remark(d, "each route counts for itself"))
		}
	}
}

// mergeChunkedLimits gives a route the limit of its fallback's service. If it has scripts of its own, it gets the lower one.
// Needed by: location ~ \.php$ { try_files $uri @a; fastcgi_pass unix:/s; } location @a { client_max_body_size 9m; fastcgi_pass unix:/s; }
func (a *Answer) mergeChunkedLimits(d *site.Directive, second Answer) {
	own, other := site.BodyLimit(a.ChunkedBody), site.BodyLimit(second.ChunkedBody)
	if own == "" || other.IsBelow(own) {
		a.ChunkedBody, a.Reader = second.ChunkedBody, second.Reader
	}
	if own != "" && own != other {
		const text = "a body without Content-Length is limited to %s for the scripts of both this location and that of line %d: give both the same client_max_body_size"
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf(text, a.ChunkedBody, second.At.Line)))
	}
}

// CheckPageForChunkedBody reports an error_page for 413 that nginx and the route may not agree on. The route has that of the first
// location, if it has a limit. For a chunked body, nginx takes that of the location that reads it.
// Needed by: location / { try_files $uri @app; } location @app { error_page 413 /413.html; proxy_pass http://app; }
func (a *Answer) CheckPageForChunkedBody() {
	if a.Service == "" || a.ChunkedBody == draft.HighestLimit {
		return
	}
	own, readers := a.First.ErrorPage(413), a.Reader.ErrorPage(413)
	if a.MaxBody == "" {
		own = nil
	}
	if own != readers && (own == nil || readers == nil || !slices.Equal(own.Args, readers.Args)) {
		const text = "a body without Content-Length that is too large gets another error page: give the locations of lines %d and %d the same error_page and client_max_body_size"
		a.Notes = append(slices.Clip(a.Notes), site.Note(cmp.Or(readers, own), fmt.Sprintf(text, a.First.Location().Directive.Line, a.Reader.Location().Directive.Line)))
	}
}

// CheckHeadersOfLimit reports a header that nginx sends with its 413, and the route does not. nginx takes those of the first
// location, and the proxy those of the route's files.
// Needed by: location = /a { add_header A b always; rewrite ^ /b last; } location = /b { return 204; }
func (a *Answer) CheckHeadersOfLimit() {
	isPreflight := slices.Equal(a.When.Raw[draft.Method], draft.List{"OPTIONS"}) // it has no body, and mostly a block with headers of its own
	if a.MaxBody == "" || isPreflight {
		return
	}
	lost, remedy := firstLostHeader(a.First, a.From), fmt.Sprintf("add it to the block of line %d", a.From.Directive.Line)
	for _, d := range a.First.All("add_header") {
		if value, isSet := a.FileHeaders[request.HeaderName(a.FileHeaders, d.Arg(0))]; lost == nil && isSet && value == "" && d.Arg(2) == "always" {
			lost, remedy = d, "give the location of the files the same line"
		}
	}
	if lost != nil {
		a.Notes = append(slices.Clip(a.Notes), site.Note(lost, "the error for a body that is too large lacks this header: "+remedy))
	}
}

// A route's buffer is also for responses. A smaller one would slow them down, and nginx keeps no more of one than the largest.
const smallestBuffer, largestBuffer site.BodyLimit = "1MiB", "1GiB"

// AddBuffer has a route read a whole body before its application gets any of it, as nginx does by default.
func AddBuffer(r request.Request, a *Answer, pass *site.Directive) {
	sendsChunks := r.Scope.Last("proxy_http_version").Arg(0) == "1.1" // otherwise nginx has to buffer them
	largest, chunked := r.MaxBody, r.ChunkedLimit()
	if largest.IsBelow(chunked) && !largestBuffer.IsBelow(chunked) {
		largest = chunked
	}
	switch {
	case r.Scope.Last("proxy_request_buffering").Arg(0) == "off" && sendsChunks:
		return
	case largestBuffer.IsBelow(largest):
		a.Notes = append(a.Notes, site.Remark(pass, "bodies are streamed, because they may exceed "+string(largestBuffer)+": if the application needs them whole, set buffer in the route, which also limits their size"))
		return
	case largest.IsBelow(smallestBuffer):
		a.Buffer = string(smallestBuffer)
	default:
		a.Buffer = string(largest)
	}
	if site.BodyLimit(a.Buffer).IsBelow(chunked) {
		const text = "a body without Content-Length is limited to the route's buffer of %s: give this location and those that lead to it the same client_max_body_size"
		a.ChunkedBody, a.Notes = a.Buffer, append(a.Notes, site.Note(r.Scope.Location().Directive, fmt.Sprintf(text, a.Buffer)))
	}
}
