package pattern

import "slices"

// maxWays limits the ways in which a target is divided among parts.
const maxWays = 500

// way is one way to divide the beginning of a target among some parts.
type way struct {
	values [][]string // for each part so far, expressions for the texts that it gets
	rest   sequence   // what is left of the target
}

// divide finishes ways by giving the rest to parts, each of which is followed by a fixed text. It reports false if there are too many.
func divide(ways []way, parts []*part, texts []string) (finished []way, ok bool) {
	for i, p := range parts {
		var further []way
		for _, w := range ways {
			cuts := []cut{{first: w.rest}}
			if i < len(parts)-1 || texts[i] != "" { // otherwise the part takes all that is left
				cuts = w.rest.cuts()
			}
			if further = append(further, w.past(p, texts[i], cuts)...); len(further) > maxWays {
				return nil, false
			}
		}
		ways = further
	}
	ways = slices.DeleteFunc(ways, func(w way) bool { return slices.ContainsFunc(w.rest, needsText) })
	for i := range parts {
		ways = mergedAt(ways, i)
	}
	return ways, true
}

// past continues a way with each cut in which a part matches the first half, and the rest begins with a text.
func (w way) past(p *part, text string, cuts []cut) (further []way) {
	for _, c := range cuts {
		for _, rest := range cutBeginning([]sequence{c.rest}, text) {
			if values := p.valuesIn(c.first); values != nil {
				further = append(further, way{append(slices.Clip(w.values), values), rest})
			}
		}
	}
	return further
}

// mergedAt joins the finished ways that differ only in the values of one part.
func mergedAt(ways []way, at int) (merged []way) {
	for _, w := range ways {
		i := slices.IndexFunc(merged, func(m way) bool {
			return slices.EqualFunc(m.values[:at], w.values[:at], slices.Equal) && slices.EqualFunc(m.values[at+1:], w.values[at+1:], slices.Equal)
		})
		if i < 0 {
			merged = append(merged, way{values: slices.Clone(w.values)})
			continue
		}
		for _, value := range w.values[at] {
			if own := merged[i].values; !slices.Contains(own[at], value) {
				own[at] = append(slices.Clip(own[at]), value)
			}
		}
	}
	return merged
}
