package sessions_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

// BenchmarkSessions measures the session engine of three agents in one process
// that speak to each other over loopback: 64 clients, values of 1 KiB, each
// write acknowledged by both successors. cpu-µs/op is the processor time of all
// three agents and of the clients.
func BenchmarkSessions(b *testing.B) {
	agents := startCluster(b, 3)
	value := make([]byte, 1024)
	for i := range value {
		value[i] = 'a' + byte(i%26)
	}
	attrs := []session.Attr{{Name: "v", Value: value, Type: "application/octet-stream"}}
	var ids [3][]session.ID // of each agent
	for n, a := range agents {
		var err error
		if ids[n], err = create(a, 512, attrs); err != nil {
			b.Fatal(err)
		}
	}
	run := func(name string, request func(session.ID) *session.Request, off int) {
		b.Run(name, func(b *testing.B) {
			b.SetParallelism(32)
			start := cpuTime()
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for i := int(time.Now().UnixNano()) & 1023; pb.Next(); i = (i + 7) & 1023 {
					if err := do(agents[(i+off)%3], request(ids[i%3][i/3])); err != nil {
						b.Error(err)
						return
					}
				}
			})
			b.ReportMetric(float64((cpuTime()-start).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
	write := func(id session.ID) *session.Request { return put(id, attrs) }
	read := func(id session.ID) *session.Request { return &session.Request{Kind: session.Get, ID: id} }
	run("put/owner", write, 0)
	run("put/any", write, 1)
	run("get/owner", read, 0)
	run("get/any", read, 1)
	small := []session.Attr{{Name: "s", Value: value[:100], Type: "x/y"}}
	for _, size := range []int{1 << 10, 100 << 10} {
		big := attrs
		for k := 1024; k < size; k += 1024 {
			big = append(big, session.Attr{Name: fmt.Sprint("a", k), Value: value, Type: "x/y"})
		}
		for n, a := range agents {
			for _, id := range ids[n] {
				if err := do(a, put(id, big)); err != nil {
					b.Fatal(err)
				}
			}
		}
		run(fmt.Sprintf("patch-100B-of-%dKiB", size>>10), func(id session.ID) *session.Request {
			return &session.Request{Kind: session.Patch, ID: id, Attrs: small}
		}, 0)
	}
}
