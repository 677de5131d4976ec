package check

import (
	"strings"
	"testing"
	"testing/iotest"
)

func TestSearch_findsATextAcrossReads(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"!", "all is well", strings.Repeat("long ", 2000)} {
		for _, before := range []int{0, 4090, 4096 + 2*len(text) - 1, 30_000} {
			body := strings.Repeat(".", before) + text + strings.Repeat(".", 9000)
			if search(strings.NewReader(body), text) != nil || search(iotest.HalfReader(strings.NewReader(body)), text) != nil {
				t.Errorf("%.20q is not found at %d", text, before)
			}
			if search(strings.NewReader(body), text+"?") == nil {
				t.Errorf("a longer text than %.20q is found", text)
			}
		}
	}
}
