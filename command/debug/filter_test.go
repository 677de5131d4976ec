package debug

import "testing"

func TestFilter_hidesTheOutputOfScripts(t *testing.T) {
	const line = "[WARN]  rondel.proxy: script wrote to its error output: instance=shop"
	if got := newFilter(nil, nil).text(line + " output=\"PHP Warning: card 4111\"\nnext"); got != line+" "+hidden+"\nnext" {
		t.Error(got)
	}
}
