package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

func TestHandoff_ownerAcknowledgesADetachedWriteOnceItHoldsIt(t *testing.T) {
	t.Parallel()
	c := newTrio(t, false)
	id := c.create(0, attr("user", `"ada"`))
	version := c.record(2, 0, id).Version()
	version.Gen.Detach, version.Gen.Num, version.Ver = 1, 2, version.Ver+1
	write := &message.Replicate{Write: 1000, Updates: []*session.Update{{ID: id, Full: c.record(2, 0, id).Restamp(version), Left: time.Minute}}}
	write.Epoch = c.table.Slots[0].Epoch

	acknowledged := false
	c.lose = func(e envelope) bool {
		if _, ok := e.msg.(*message.Ack); ok && e.from.Num == 1 {
			acknowledged = true
			if held := c.record(1, 0, id).Version(); held.Compare(version) < 0 {
				t.Errorf("the owner acknowledges %v, and holds %v", version, held)
			}
		}
		return false
	}
	c.queue = append(c.queue, envelope{from: c.holder(2), to: c.holder(1), epoch: c.table.Epoch, msg: write})
	c.run(50 * time.Millisecond)
	if !acknowledged {
		t.Error("the write was not acknowledged")
	}
}
