package sim

import (
	"testing"

	"github.com/rondel-project/rondel/agent/store/replicate"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/takeover"
	deadlines "github.com/rondel-project/rondel/agent/store/replicate/touch"
)

// exceeded names the first queue that is longer than its bound, or returns "". One record
// may be sent beyond the bulk window, so that large records can be sent at all.
func exceeded(q replicate.Queues, p replica.Params, largest int64) string {
	switch {
	case q.Waiting > p.MaxWaiting:
		return "waiting requests"
	case q.Queued > p.MaxQueue:
		return "queued writes"
	case q.Duplicates > p.MaxWaiting:
		return "duplicates of an operation"
	case q.Bulk > p.BulkWindow+largest:
		return "bytes in flight"
	case q.Takeover > takeover.MaxInFlight:
		return "records in flight to an opening slot"
	case q.Touches > deadlines.MaxBatch:
		return "answers that wait for a touch"
	case q.CatchUps > p.CatchUpSlots:
		return "slots that catch up"
	}
	return ""
}

func TestQueues_exceeded(t *testing.T) {
	t.Parallel()
	p := replica.DefaultParams(0)
	full := replicate.Queues{
		Waiting: p.MaxWaiting, Queued: p.MaxQueue, Duplicates: p.MaxWaiting, Bulk: p.BulkWindow + 10, Takeover: takeover.MaxInFlight, CatchUps: p.CatchUpSlots, Touches: deadlines.MaxBatch,
	}
	if bad := exceeded(full, p, 10); bad != "" {
		t.Errorf("full queues: %s", bad)
	}
	for _, grow := range []func(*replicate.Queues){
		func(q *replicate.Queues) { q.Waiting++ }, func(q *replicate.Queues) { q.Queued++ }, func(q *replicate.Queues) { q.Duplicates++ },
		func(q *replicate.Queues) { q.Bulk++ }, func(q *replicate.Queues) { q.Takeover++ }, func(q *replicate.Queues) { q.CatchUps++ }, func(q *replicate.Queues) { q.Touches++ },
	} {
		q := full
		if grow(&q); exceeded(q, p, 10) == "" {
			t.Errorf("%+v is within bounds", q)
		}
	}
}
