package leader

import (
	"testing"
	"time"
)

func TestCore_settlesDeletionsOnlyWhileAllArePresent(t *testing.T) {
	t.Parallel()
	for name, absence := range map[string]func(*stage){
		"silent":              func(s *stage) { s.cut(3) },
		"with hinted records": func(s *stage) { s.peer(3).hinted = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStage(t, 3)
			wait := s.o.Params.Settle
			s.run(2*wait + time.Second)
			if age := s.now - time.Duration(s.core.settlement.stamp); age < wait || age > 2*wait+time.Second {
				t.Errorf("deletions are settled up to %v ago", age)
			}
			left := s.now
			absence(s)
			s.run(4 * wait)
			if settled := time.Duration(s.core.settlement.stamp); settled > left {
				t.Errorf("deletions from %v after its departure are settled", settled-left)
			}
		})
	}
}
