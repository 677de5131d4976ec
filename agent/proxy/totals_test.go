package proxy

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// retire runs the sweep as if that time had passed. It returns how many deregistered
// instances still have their own counters.
func (r *rig) retire(after time.Duration) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retireLocked(time.Now().Add(after))
	return len(r.retiring)
}

// After its instance is deregistered, a tunnel continues and counts as load.
func TestTotals_tunnelOfAnInstanceThatIsGone(t *testing.T) {
	t.Parallel()
	r, _ := one(t, upgradeApp)
	in := r.input[0]
	nc, br := r.send(t, fmt.Sprintf(handshake, "Upgrade", "websocket"))
	if resp, err := http.ReadResponse(br, nil); err != nil || resp.StatusCode != 101 {
		t.Fatal(err)
	}
	for _, out := range []bool{true, false} {
		in.Maintenance = out
		r.SetInstances([]balance.Info{in})
		if got := r.Traffic("m1"); got[in.ID].InFlight != 1 || got[in.ID].Open == out || got[in.ID].Replaced != 0 {
			t.Errorf("in maintenance, %v: %+v", out, got)
		}
	}
	want := Totals{InFlight: 1, Requests: 1, NewSessions: 1}
	for _, after := range []time.Duration{0, time.Hour, 2 * time.Hour} { // registered, then not
		if n := r.retire(after); r.Totals() != want || n != min(int(after), 1) {
			t.Errorf("%+v, want %+v; %d are gone", r.Totals(), want, n)
		}
		if got := r.Traffic("m1"); len(got) != 1 || got[in.ID].InFlight != 1 || got[in.ID].Open != (after == 0) || len(r.Traffic("m2")) != 0 {
			t.Errorf("%+v after %s", got, after)
		}
		r.SetInstances(nil)
	}
	nc.Close()
	want.InFlight = 0
	if got := r.awaitIdle(t); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := r.Traffic("m1"); len(got) != 0 {
		t.Errorf("%+v after its end", got)
	}
	if n := r.retire(0); n != 1 {
		t.Error("a late request would not be counted")
	}
	if n := r.retire(2*time.Hour + 2*lateFor); n != 0 || r.Totals() != want {
		t.Errorf("%+v, want %+v; %d are kept", r.Totals(), want, n)
	}
}

// Requests that are counted for an instance after its deregistration are not lost.
func TestTotals_failureOfAnInstanceThatIsGone(t *testing.T) {
	t.Parallel()
	began, breakOff := make(chan struct{}), make(chan struct{})
	r, _ := one(t, func(nc net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(nc)); err == nil {
			began <- struct{}{}
			<-breakOff
		}
	})
	_, br := r.send(t, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
	<-began
	r.SetInstances(nil)
	if got, want := r.Totals(), (Totals{InFlight: 1, Requests: 1}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	close(breakOff)
	if resp, _ := read(t, br, "POST"); resp.StatusCode != http.StatusBadGateway {
		t.Errorf("status %d", resp.StatusCode)
	}
	want := Totals{Requests: 1, Failures: 1}
	eventually(t, "all is counted", func() bool { return r.Totals() == want })
	r.retire(0)
	if n := r.retire(2 * lateFor); n != 0 || r.Totals() != want {
		t.Errorf("%+v, want %+v; %d are kept", r.Totals(), want, n)
	}
}

// Only the sums remain of deregistered instances.
func TestTotals_instancesThatComeAndGo(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", echo("a1"))
	r := startRig(t, setup{})
	for n := range 10 {
		in := instanceOf(a, "m1")
		in.ID = fmt.Sprint("a", n)
		r.SetInstances([]balance.Info{in})
		r.get(t, "")
		r.awaitIdle(t)
	}
	want := Totals{Requests: 10, NewSessions: 10}
	if got := r.Totals(); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if n := r.retire(2 * lateFor); n != 0 || r.Totals() != want {
		t.Errorf("%+v, want %+v; %d are kept", r.Totals(), want, n)
	}
}
