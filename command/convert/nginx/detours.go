package nginx

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// detour stands for the requests that get a new path, at which a route runs scripts although the path may belong to another location.
type detour struct {
	ending string // of those scripts
	item   string // for when.raw.target; it matches at least these requests
}

// plainBeginning matches what clients send without escapes.
var plainBeginning = regexp.MustCompile(`^[\w/.-]*`)

// addDetours records that an answer runs scripts at a new path, for which nginx may choose a location that the answer bypasses.
func (b bypass) addDetours(a answer) {
	for _, ending := range a.wildcardEndings() {
		item := "~^" + pattern.Quote(plainBeginning.FindString(b.from.lead(vPath)))
		if strings.HasPrefix(b.from.uri, vPath) { // as with "$uri.php", which is for every path but those of scripts
			item = "!~^[^?]*" + pattern.Quote(path.Ext(ending)) + "([?]|$)"
		}
		a.found.detours[b.location] = unique(append(a.found.detours[b.location], detour{ending, item}))
	}
}

// detoursTo returns the items of the detours that lead to scripts with an ending in a location, or in one around it. An exception comes last.
func (f *findings) detoursTo(l *scope, ending string) (items draft.List) {
	for ; l != nil; l = l.parent {
		for _, d := range f.detours[l] {
			if d.ending == ending {
				items = append(items, d.item)
			}
		}
	}
	slices.Sort(items)
	slices.Reverse(items) // "~" now comes before "!"
	return slices.Compact(items)
}
