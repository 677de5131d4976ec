package top

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/term"
)

func TestTop_namesTheHolderOfAVirtualIP(t *testing.T) {
	t.Parallel()
	v := &view{Members: []api.Member{{Name: "web1", Status: "alive", VirtualIPs: []string{"10.0.0.100"}}}}
	v.Summary.Members = map[string]string{"web1": "drained"}
	var out strings.Builder
	if err := New(term.Streams{}).write(&out, v, 0, 0); err != nil || !strings.Contains(out.String(), "drained; holds 10.0.0.100") {
		t.Errorf("error %v, output:\n%s", err, &out)
	}
}
