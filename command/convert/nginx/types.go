package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// knownExtensions are those in nginx's mime.types.
var knownExtensions = strings.Fields(`3gp 3gpp 7z ai asf asx atom avi avif bin bmp cco crt css deb der dll dmg doc docx ear eot eps exe flv gif hqx htc htm
	html ico img iso jad jar jardiff jng jnlp jpeg jpg js json kar kml kmz m3u8 m4a m4v mid midi mml mng mov mp3 mp4 mpeg mpg msi msm msp odg odp ods odt ogg
	pdb pdf pem pl pm png ppt pptx prc ps ra rar rpm rss rtf run sea shtml sit svg svgz swf tcl tif tiff tk ts txt war wasm wbmp webm webp wml wmlc wmv woff
	woff2 xhtml xls xlsx xml xpi xspf zip`)

var extensionsInPattern = regexp.MustCompile(`\.(\w+|\((?:\?:)?[\w|]+\))`)

// readTypes keeps a location's own table of types if that gives all its files the same one, and reports it otherwise.
func (rd *reader) readTypes(l *scope) {
	for _, d := range l.own["types"] {
		if isStockTable(d) || len(d.Block) == 0 && l.own["default_type"] != nil {
			continue
		}
		if l.mediaType = onlyType(rd.patterns, l, d); l.mediaType == "" {
			rd.addNote(l, note(d, rowOf(d.Name).differs))
		}
	}
}

func isStockTable(types *directive) bool { return len(types.Block) > 20 }

// onlyType returns the type of a table's one line if each request of a location names a file with one of its extensions, or else "".
func onlyType(patterns *pattern.Comparer, l *scope, types *directive) string {
	tries := l.own["try_files"]
	hasOtherFiles := len(l.script.steps)+len(l.regexes) > 0 || l.alias() != nil || tries != nil && !slices.Equal(tries[0].Args, []string{"$uri", "=404"})
	if hasOtherFiles || len(l.own["types"]) != 1 || len(types.Block) != 1 || !isHeader("Content-Type", types.Block[0].Name) {
		return ""
	}
	var extensions []string
	for _, extension := range types.Block[0].Args {
		if strings.Contains(extension, ".") { // nginx looks up only what follows the last dot
			return ""
		}
		extensions = append(extensions, pattern.Quote(extension))
	}
	if named := patterns.Compiled("(?i)[.](?:" + strings.Join(extensions, "|") + ")$"); named == nil || !patterns.Covers(named, patternOf(patterns, l)) {
		return ""
	}
	return types.Block[0].Name
}

// byMediaType follows the requests whose files get their type from their location, and then the others. default_type holds for
// the files without an extension, and for those with one that the location names and nginx does not know.
func byMediaType(r request, respond way) []answer {
	l := r.scope.location()
	isType := func(d *directive) bool { return strings.EqualFold(d.Arg(0), "Content-Type") }
	if slices.ContainsFunc(l.all("add_header"), isType) {
		return respond(r)
	}
	if l.mediaType != "" {
		r.mediaType = l.mediaType
		return respond(r)
	}
	d := l.last("default_type")
	if d == nil || l.holder("default_type").d.Name != "location" || !isHeader("Content-Type", d.Arg(0)) {
		return respond(r)
	}
	typed := func(r request) []answer {
		r.mediaType = d.Arg(0)
		return respond(r)
	}
	if types := l.last("types"); types != nil && len(types.Block) == 0 {
		return typed(r)
	}
	if d.Arg(0) == "application/octet-stream" {
		return respond(r)
	}
	extensions := "[.]" // an empty one is none
	for _, found := range extensionsInPattern.FindAllStringSubmatch(l.d.Arg(len(l.d.Args)-1), -1) {
		for extension := range strings.SplitSeq(strings.Trim(found[1], "(?:)"), "|") {
			if !slices.Contains(knownExtensions, strings.ToLower(extension)) {
				extensions += "|[.]" + extension
			}
		}
	}
	lost := func(r request) []answer {
		return respond(r.with(note(d, "Content-Type comes from Rondel's own table, or is application/octet-stream; headers.response can set another")))
	}
	if path, known := r.knownPath(); known && regexp.MustCompile("(/[.]?[^./]+|"+extensions+")$").MatchString(path) {
		return typed(r)
	} else if known {
		return respond(r)
	} else if r.uri != vPath {
		return lost(r)
	}
	r = r.with(remark(d, "a file with another extension gets its type from Rondel's own table, or application/octet-stream"))
	const withoutDot = `(/|%2[Ff])\.?([^./?%]|%[^2]|%2[^EeFf])+`
	return splitRaw(r, []branch{{draft.Target, draft.List{`~^[^?]*(` + withoutDot + "|" + extensions + `)(\?|$)`}, typed}}, respond, lost)
}
