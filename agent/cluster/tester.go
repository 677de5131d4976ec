package cluster

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/rondel-project/rondel/agent/internal/diskroom"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

const (
	// testPadding is 16 KiB in JSON, and so several packets of the largest size.
	testPadding = 12 << 10
	// diskWait is how long a member waits for its disk before it responds to a test.
	diskWait = time.Second
	// voterLimit is how long a voter may take to show that it could replace a leader whose disk hangs.
	voterLimit = 700 * time.Millisecond
)

// workTest is the question and the response of rpc.TestWork.
type workTest struct {
	Padding []byte
	// Disk asks for a write to the disk. In the response it says that the write has succeeded.
	Disk     bool
	DiskTook time.Duration
}

// handleTests responds to the tests of leaders. dir is "" for an agent without a disk.
func (c *prober) handleTests(dir string) {
	var writing singleflight.Group // a disk that hangs blocks one goroutine
	rpc.Handle(c.transport, rpc.TestWork, func(_ context.Context, _ wire.Hello, t workTest) (workTest, error) {
		if !t.Disk || dir == "" {
			return t, nil
		}
		began := time.Now()
		select {
		case r := <-writing.DoChan("", func() (any, error) { return nil, diskroom.Sync(dir) }):
			t.Disk = r.Err == nil
		case <-time.After(diskWait):
			t.Disk = false
		}
		t.DiskTook = time.Since(began)
		return t, nil
	})
}

func (c *prober) askTest(ctx context.Context, addr string, disk bool) (workTest, error) {
	return rpc.Ask[workTest](ctx, c.transport, addr, rpc.TestWork, workTest{Padding: make([]byte, testPadding), Disk: disk})
}

// Test implements leader.Prober. A full disk is no fault here, since it delays nobody.
func (c *prober) Test(ctx context.Context, t leader.Test) string {
	const unreachable = "it does not respond to a test at %s (TCP), so check its firewall, MTU, packet loss and bandwidth"
	addr, began := c.addr(t.Who), time.Now()
	if c.reach(ctx, addr, t.Who.Boot) != leader.Reached {
		return fmt.Sprintf(unreachable, addr)
	}
	roundTrip := time.Since(began)
	result, err := c.askTest(ctx, addr, t.Disk)
	switch transfer := time.Since(began) - roundTrip - result.DiskTook; {
	case result.DiskTook > min(2*t.Limit, diskWait): // even a healthy disk takes the limit now and then
		return "in a test, its disk takes over " + seconds(result.DiskTook)
	case roundTrip > t.Limit:
		return "in a test, a round trip to it takes " + seconds(roundTrip)
	case err != nil, transfer > t.Limit+3*roundTrip: // TCP starts slowly
		return "in a test, 16 KiB do not get through in " + seconds(transfer) + ", so check its MTU, packet loss and bandwidth"
	}
	return ""
}

func seconds(d time.Duration) string {
	return fmt.Sprintf("%.1f s", d.Truncate(100*time.Millisecond).Seconds())
}

// canWrite implements consensus.Config.CanWrite.
func (c *prober) canWrite(id member.ID) bool {
	ctx, cancel := context.WithTimeout(context.Background(), voterLimit)
	defer cancel()
	result, err := c.askTest(ctx, c.addrOf(id, ""), true)
	return err == nil && result.Disk
}
