package telemetry

import (
	"strconv"
	"testing"
	"time"
)

// BenchmarkRoute measures the cost of the metrics for each proxied request.
func BenchmarkRoute(b *testing.B) {
	r := New().Proxy.Route("shop")
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			r.Done(200, 700*time.Microsecond)
		}
	})
}

func TestProxy_sumsCostNothingForEachRouteAndOutlastIt(t *testing.T) { // not parallel: it counts allocations
	p := &New().Proxy
	for _, status := range []int{0, 200, 404, 502} {
		p.Route(strconv.Itoa(status)).Done(status, time.Second)
	}
	p.Forget("502")
	if n := testing.AllocsPerRun(10, func() {
		if all, failed := p.Responses(); all != 3 || failed != 1 {
			t.Errorf("%d responses, %d failed; want 3 and 1", all, failed)
		}
		if failed, busy := p.Outcomes(); failed != 2 || busy != 4*time.Second {
			t.Errorf("%d failed, busy for %s; want 2 and 4s", failed, busy)
		}
	}); n > 0 {
		t.Errorf("the sums take %v allocations", n)
	}
}
