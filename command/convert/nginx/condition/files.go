package condition

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// ByFile tests whether the request names a file, or with -e also a directory. A route can tell that only by looking
// for the file that it sends or runs. The answer for a missing file then becomes its fallback.
func ByFile(r request.Request, d *site.Directive, exists, missing, unsure answer.Way) []answer.Answer {
	if !slices.Contains(site.OwnFile, d.Arg(1)) || r.Scope.Alias() != nil && d.Arg(1) != "$request_filename" { // the others append the whole path to an alias
		return unsure(r)
	}
	known, _ := r.KnownPath()
	needsFile := strings.HasSuffix(d.Arg(0), "f")
	switch {
	case needsFile && strings.HasSuffix(known, "/") && !answer.AcceptsDirectories(r.Scope, d): // a directory is no file
		return missing(r)
	case request.ContinuesAfterScript(r, d.Arg(1)):
		return missing(r)
	case r.IsIndex, r.IsTakenToExist(d):
		return exists(r)
	case !r.OnlyFiles && passesOnlyIf(r, d):
		return []answer.Answer{answer.Deny(r, d, "some paths pass this test and fail try_files, and a route has one test of a file: remove the if or try_files")}
	case !r.OnlyFiles:
		return splitByLookingForFile(r, d, exists, missing)
	case needsFile && r.NoDirAt != r.URI && !onlyTestsScript(r.Scope, d): // an earlier test has also let directories pass
		// Needed by: if (!-e $request_filename) { return 404; } if (!-f $request_filename) { return 403; }
		return unsure(r)
	}
	return exists(r) // an earlier test has found it
}

// onlyTestsScript reports whether an if gives 404 for a missing script. A directory gets that from the route too, unless it runs indexes.
func onlyTestsScript(s *site.Scope, d *site.Directive) bool {
	handler := s.HandlerInForce()
	givesNotFound := site.IsFileCheck(d) && d.Arg(0) == "!-f" && d.Block[0].Arg(0) == "404"
	return givesNotFound && handler != nil && handler.Name == "fastcgi_pass" && !s.RunsIndexes()
}

// passesOnlyIf reports whether "/a.php/b" or a directory may pass a location's if, and fail its try_files. nginx then
// has three answers, and a route has two: one if it finds a script, and one if it does not.
// Needed by: location ~ \.php(/|$) { fastcgi_split_path_info ^(.+\.php)(/.*)$; if (!-f $document_root$fastcgi_script_name) { return 404; } try_files $uri =403; include fastcgi.conf; fastcgi_pass php:9000; }
func passesOnlyIf(r request.Request, test *site.Directive) bool {
	tries := r.Scope.Own["try_files"]
	if tries == nil {
		return false
	}
	// The manual says for every site that a script may get PATH_INFO where nginx does not find it.
	if slices.Contains(tries[0].Args, "=404") && !r.Scope.Replaces(404) && !r.Scope.RunsIndexes() {
		return false
	}
	if answer.AllowsPathInfo(r, test) && !answer.AllowsPathInfo(r, tries[0]) {
		return true
	}
	findsDirectories := answer.AcceptsDirectories(r.Scope, tries[0]) || slices.Contains(tries[0].Args, "$uri/")
	return r.Scope.RunsIndexes() && answer.AcceptsDirectories(r.Scope, test) && !findsDirectories
}

// splitByLookingForFile returns routes that answer with the request's file if they find it, and otherwise as for a missing one.
func splitByLookingForFile(r request.Request, d *site.Directive, exists, missing answer.Way) (answers []answer.Answer) {
	found, needsFile := r, strings.HasSuffix(d.Arg(0), "f")
	if needsFile {
		found.NoDirAt = r.URI
	} else if r.Scope.SkipsDirectories() { // the block of an if has no try_files, and would add an index to the route
		r.NoDirAt = r.URI
	}
	found.OnlyFiles, r.TestedBy = true, append(slices.Clip(r.TestedBy), d)
	for _, first := range exists(found) {
		r.Pattern, r.When = first.Pattern, first.When
		others := missing(r)
		if first.Pattern != nil && draft.Key(first.When) == draft.Key(found.When) { // later answers get none of its paths
			r = r.Without(first.Pattern)
		}
		if first.Status >= 400 {
			answers = append(answers, rejectAll(d, first, others))
			continue
		}
		for _, second := range others {
			switch {
			case opensTestedFile(r, first):
				if !needsFile && first.From.SkipsDirectories() {
					second = checkSkippedDirectory(r, d, first.From, second)
				}
				answers = append(answers, answer.OrRejection(r, d, first.CheckRulesForMissing(d, second), second)...)
				continue
			case answer.RejectsMore(first, []answer.Answer{second}): // Needed by: if (-e $request_filename) { rewrite ^ /a/b last; } location /a/ { deny 10.0.0.1; }
				denial := answer.Deny(r, d, fmt.Sprintf("a file that exists gets the rules of line %d, and a missing one does not", first.At.Line)+writeTry)
				denial.Pattern, denial.When = second.Pattern, second.When
				second = denial
			case !first.IsLike(second) && !first.IsUntouchedIn(d, second): // Needed by: if (-e $request_filename) { rewrite ^ /b.txt last; }
				second.Notes = append(second.Notes, site.Note(d, "requests are answered as if their file were missing"+writeTry))
			default: // the route stands for both
				second.Notes = slices.Concat(first.Notes, second.Notes)
			}
			answers = append(answers, second)
		}
	}
	return answers
}

const writeTry = ": a route can test only the file that it sends, with files.try"

// rejectAll returns the refusal for a file that exists, with a note if a missing one gets other answers.
// Needed by: if (-f $request_filename) { return 403; }
func rejectAll(d *site.Directive, refusal answer.Answer, others []answer.Answer) answer.Answer {
	isOther := func(o answer.Answer) bool { return refusal.DiffersFrom(o) || len(o.Notes) > len(refusal.Notes) }
	if refusal.Status != answer.NotKept && slices.ContainsFunc(others, isOther) {
		refusal.Notes = append(refusal.Notes, site.Note(d, "requests are rejected as if their file existed"+writeTry))
	}
	return refusal
}

// opensTestedFile reports whether an answer sends or runs what a test has found for a request.
func opensTestedFile(r request.Request, a answer.Answer) bool {
	if len(a.Files) == 0 || a.RunsOtherScript || a.URI != r.URI || a.LocationRoot != r.Root() || a.From.Alias() != r.Scope.Alias() {
		return false
	}
	tries := a.From.Own["try_files"]
	return tries == nil || tries[0].Arg(0) == "$uri" || tries[0].Arg(0) == "$fastcgi_script_name"
}

// checkSkippedDirectory returns the answer for a missing file, which a directory gets too although it passes an if with -e.
// In nginx, the try_files of the location l decides about that directory.
// Needed by: location / { if (!-e $request_filename) { rewrite ^ /b.html last; } try_files $uri =403; }
func checkSkippedDirectory(r request.Request, d *site.Directive, l *site.Scope, missing answer.Answer) answer.Answer {
	const remedy = ": remove the if, and let try_files name what a missing file gets"
	tries, keepsPath := l.Own["try_files"][0], missing.URI == r.URI && !missing.IsRewritten
	_, statusOfPage := site.PageOf(l.ErrorPage(404))
	givesNotFound := tries.Arg(1) == "=404" && !l.Replaces(404) && statusOfPage == ""
	switch {
	case keepsPath && missing.From == l: // the missing file meets the same try_files
	case givesNotFound && (missing.Status != 0 || keepsPath && missing.Service == ""): // so does the route, and answer.OrRejection reports another status
	case l.LeadsToRules(l.LinesOfFileTest()) && !missing.IsError():
		refusal := answer.Respond(r.With(site.Note(d, fmt.Sprintf("a missing file gets 404, because line %d may reject a directory", tries.Line)+remedy)), 404)
		refusal.Pattern, refusal.When = missing.Pattern, missing.When
		return refusal
	default:
		text := fmt.Sprintf("a directory counts as missing, where nginx leaves it to line %d", tries.Line)
		missing.Notes = append(slices.Clip(missing.Notes), site.Note(d, text+remedy))
	}
	return missing
}

// knownExtensions are those in nginx's mime.types.
var knownExtensions = strings.Fields(`3gp 3gpp 7z ai asf asx atom avi avif bin bmp cco crt css deb der dll dmg doc docx ear eot eps exe flv gif hqx htc htm
	html ico img iso jad jar jardiff jng jnlp jpeg jpg js json kar kml kmz m3u8 m4a m4v mid midi mml mng mov mp3 mp4 mpeg mpg msi msm msp odg odp ods odt ogg
	pdb pdf pem pl pm png ppt pptx prc ps ra rar rpm rss rtf run sea shtml sit svg svgz swf tcl tif tiff tk ts txt war wasm wbmp webm webp wml wmlc wmv woff
	woff2 xhtml xls xlsx xml xpi xspf zip`)

var extensionsInPattern = regexp.MustCompile(`\.(\w+|\((?:\?:)?[\w|]+\))`)

// ByMediaType follows the requests whose files get their type from their location, and then the others. default_type holds for
// the files without an extension, and for those with one that the location names and nginx does not know.
func ByMediaType(r request.Request, respond answer.Way) []answer.Answer {
	l := r.Scope.Location()
	isType := func(d *site.Directive) bool { return strings.EqualFold(d.Arg(0), "Content-Type") }
	if slices.ContainsFunc(l.All("add_header"), isType) {
		return respond(r)
	}
	if l.MediaType != "" {
		r.MediaType = l.MediaType
		return respond(r)
	}
	d := l.Last("default_type")
	if d == nil || l.Holder("default_type").Directive.Name != "location" || !site.IsHeader("Content-Type", d.Arg(0)) {
		return respond(r)
	}
	typed := func(r request.Request) []answer.Answer {
		r.MediaType = d.Arg(0)
		return respond(r)
	}
	if types := l.Last("types"); types != nil && len(types.Block) == 0 {
		return typed(r)
	}
	if d.Arg(0) == "application/octet-stream" {
		return respond(r)
	}
	extensions := "[.]" // an empty one is none
	for _, found := range extensionsInPattern.FindAllStringSubmatch(l.Directive.Arg(len(l.Directive.Args)-1), -1) {
		for extension := range strings.SplitSeq(strings.Trim(found[1], "(?:)"), "|") {
			if !slices.Contains(knownExtensions, strings.ToLower(extension)) {
				extensions += "|[.]" + extension
			}
		}
	}
	lost := func(r request.Request) []answer.Answer {
		return respond(r.With(site.Note(d, "Content-Type comes from Rondel's own table, or is application/octet-stream; headers.response can set another")))
	}
	if path, known := r.KnownPath(); known && regexp.MustCompile("(/[.]?[^./]+|"+extensions+")$").MatchString(path) {
		return typed(r)
	} else if known {
		return respond(r)
	} else if r.URI != tmpl.Path {
		return lost(r)
	}
	r = r.With(site.Remark(d, "a file with another extension gets its type from Rondel's own table, or application/octet-stream"))
	const withoutDot = `(/|%2[Ff])\.?([^./?%]|%[^2]|%2[^EeFf])+`
	return byRaw(r, []branch{{draft.Target, draft.List{`~^[^?]*(` + withoutDot + "|" + extensions + `)(\?|$)`}, typed}}, respond, lost)
}
