package repair

import (
	"slices"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
)

func TestChanges_endAComparisonIfTheyAreTooMany(t *testing.T) {
	t.Parallel()
	var c Changes
	c.slots[0] = &comparison{tag: 1, changed: map[session.ID]bool{}}
	for i := range maxChanged + 1 {
		c.Add(0, session.ID(slices.Repeat([]byte{byte(i), byte(i >> 8)}, 2)))
	}
	if c.slots[0] != nil {
		t.Error("the comparison goes on")
	}
}
