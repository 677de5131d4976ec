package status

import (
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/agent/frontend"
)

func TestOutageFindings_countWhatTheyDoNotName(t *testing.T) {
	t.Parallel()
	var all []frontend.Outage
	for n := range 10_000 {
		all = append(all, frontend.Outage{Service: "s" + strconv.Itoa(n)})
	}
	found := outageFindings(all, func(o frontend.Outage) bool { return o.Service == "s9999" })
	if len(found) != maxOutages+1 {
		t.Fatalf("%d findings", len(found))
	}
	if first, last := found[0], found[maxOutages]; first.Text != "s0 has no healthy instance" || !first.Unseen ||
		last.Text != "9980 more services have no healthy instance" || last.Unseen {
		t.Errorf("the first is %+v, the last %+v", first, last)
	}
}
