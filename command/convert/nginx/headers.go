package nginx

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// fixedHeaders frame a message or belong to a connection, so the proxy writes them itself.
var fixedHeaders = strings.Fields("connection content-length expect keep-alive te transfer-encoding upgrade")

var token = regexp.MustCompile("^[\\w!#$%&'+.^`|~-]+$")

func isToken(name string) bool { return token.MatchString(name) }

func isHeader(name, value string) bool {
	return isToken(name) && !strings.ContainsFunc(value, unicode.IsControl)
}

func (all *Site) whyNoHeader(d *directive, value string) string {
	if isFixed(value) {
		return "it has no valid name or value"
	}
	return all.lacks(d, value)
}

// ownPlaceholders are the placeholders of headers that have no name, by their marks.
var ownPlaceholders = map[string]string{
	vHost: "{host}", vTarget: "{target}", unknown("request_id"): "{request_id}", unknown("request_method"): "{method}", unknown("remote_addr"): "{client_ip}",
}

// withPlaceholders writes a template as the value of a header. It reports whether that is possible.
func (r request) withPlaceholders(template string) (string, bool) {
	value := mark.ReplaceAllStringFunc(r.settled(template), func(found string) string {
		if part := r.rawPart(found); strings.Contains(part, ":") {
			return "{" + part + "}"
		}
		return cmp.Or(ownPlaceholders[found], found)
	})
	return value, isFixed(value) && !literalPlaceholder.MatchString(mark.ReplaceAllString(r.settled(template), ""))
}

var literalPlaceholder = regexp.MustCompile(`\{(host|method|target|client_ip|request_id|(header|cookie|query):[^{}]*)\}`)

var namedPart = regexp.MustCompile(`\{(header|cookie|query):[^{}]*\}`)

// isOptional reports whether a header's value has only parts that a request may lack.
func isOptional(value string) bool {
	return strings.TrimSpace(namedPart.ReplaceAllString(value, "")) == ""
}

// hostHeader returns the template for $http_host where the client's own port is not known.
func (r request) hostHeader() string {
	return strings.TrimSuffix(vHost+":"+r.listener.port, ":"+usualPort[r.listener.scheme()])
}

// headerName returns the spelling that a name already has among headers, or else its own.
func headerName(headers map[string]string, name string) string {
	for _, usual := range []string{"Cache-Control", "Content-Type", "Host"} {
		if strings.EqualFold(name, usual) {
			return usual
		}
	}
	for known := range headers {
		if strings.EqualFold(known, name) {
			return known
		}
	}
	return name
}

// concernsCaches finds the headers that a route cannot give to an error, unless they forbid storing it.
var concernsCaches = regexp.MustCompile(`(?i)cache-control$|^(expires|surrogate-control|x-accel-expires)$`)

var lineBreak = regexp.MustCompile(`\s*[\n\t]\s*`)

// addHeaders adds the response headers of add_header, expires and default_type.
func addHeaders(r request, a *answer) {
	r, a.headers = r.answered(), map[string]string{}
	isError := a.Status >= 400
	if isUTF8(r.scope.last("charset").Arg(0)) && a.Status < 300 {
		a.Charset = "utf-8"
	}
	for _, d := range r.scope.all("add_header") {
		name, value := headerName(a.headers, d.Arg(0)), lineBreak.ReplaceAllString(r.settled(r.expand(d.Arg(1))), " ")
		if _, m := r.site.mapOf(value); m.onlyOmitsForStatuses() {
			value = m.otherwise
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("responses get this header also with the statuses of line %d: let the application set it if that matters", m.d.Line)))
		}
		written, ok := r.withPlaceholders(value)
		switch earlier := a.headers[name]; {
		case value == "", isError && d.Arg(2) != "always", slices.Contains(fixedHeaders, strings.ToLower(name)):
		case !ok || !isHeader(name, written):
			a.Notes = append(a.Notes, note(d, "responses do not get this header: "+r.site.whyNoHeader(d, value)))
		case a.Service != "" && strings.EqualFold(name, "Set-Cookie"):
			a.Notes = append(a.Notes, note(d, "responses do not get this cookie, because it would replace those of the application: let the application set it"))
		case earlier != "" && (isOptional(earlier) || isOptional(written)):
			a.Notes = append(a.Notes, note(d, "responses get only the first value of this header, because one of them may be empty: give them different names"))
		case earlier != "" && strings.EqualFold(name, "Set-Cookie"):
			a.Notes = append(a.Notes, note(d, "responses get only the first cookie: let the application set the others"))
		case earlier != "":
			a.headers[name] = earlier + ", " + written
		default:
			if a.headers[name] = written; a.Service != "" && isOptional(written) {
				a.Notes = append(a.Notes, remark(d, "the application's header of this name is removed even where this value is empty"))
			}
		}
		if d.Arg(2) == "always" && value != "" && concernsCaches.MatchString(name) && !strings.Contains(strings.ToLower(value), "no-store") {
			n := note(d, "an error keeps its own "+name+", so that no cache stores it")
			n.Minor = name == "Cache-Control" // the manual says that for every site
			a.Notes = append(a.Notes, n)
		}
	}
	if a.Text != nil && a.headers["Content-Type"] == "" {
		if kind := r.typeOfText(); kind != "" {
			a.headers["Content-Type"] = kind
		}
	}
	if r.scope.isOn("expires") && !isError {
		addExpires(r, a)
	}
}

func isUTF8(charset string) bool {
	return strings.EqualFold(charset, "utf-8") || strings.EqualFold(charset, "utf8")
}

// typeOfText returns the Content-Type of the text of a return, unless it is plain text.
func (r request) typeOfText() string {
	known, _ := r.knownPath()
	byExtension := map[string]string{".txt": "", ".html": "text/html", ".json": "application/json", ".xml": "text/xml", ".js": "application/javascript", ".css": "text/css"}
	if kind, ok := byExtension[path.Ext(known)]; ok {
		return kind
	}
	if kind := r.scope.last("default_type").Arg(0); kind != "text/plain" && kind != "application/octet-stream" && isHeader("Content-Type", kind) {
		return kind
	}
	return ""
}

// cacheControl returns the header that the option max_age gives files.
func cacheControl(maxAge string) string {
	age, _ := parseDuration(maxAge) // the converter has written it
	return fmt.Sprintf("max-age=%.0f", age.Seconds())
}

func addExpires(r request, a *answer) {
	const tenYears = 3650 * 24 * time.Hour
	d := r.scope.last("expires")
	value := r.expand(d.Arg(0))
	age, ok := parseDuration(strings.TrimLeft(value, "+-"))
	if value == "max" {
		age, ok = tenYears, true
	}
	control := fmt.Sprintf("max-age=%d", age/time.Second)
	switch {
	case value == "off", value == "": // a map may have no value
		return
	case value == "epoch", ok && age > 0 && value[0] == '-':
		control = "no-cache"
	case !ok:
		a.Notes = append(a.Notes, note(d, "responses get no Cache-Control from this: write a route with max_age for each lifetime"))
		return
	case a.Status == 0 && a.Service == "" && a.headers["Cache-Control"] == "" && age >= time.Second && age <= tenYears:
		a.MaxAge = formatDuration(age)
		return
	}
	if added := a.headers["Cache-Control"]; added != "" { // nginx sends both
		control += ", " + added
	}
	a.headers["Cache-Control"] = control
}
