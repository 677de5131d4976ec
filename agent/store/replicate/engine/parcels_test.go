package engine

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// slowCarrier waits for the outcome of each parcel.
type slowCarrier struct {
	outcomes chan error
	carried  int
}

func (c *slowCarrier) Carry([]byte) error {
	c.carried++
	return <-c.outcomes
}

func (c *slowCarrier) Close() error { return nil }

func TestParcels_dropWhatIsStillOnItsWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &slowCarrier{outcomes: make(chan error)}
		p := parcels{dial: func(context.Context, *ring.Member) (Carrier, error) { return c, nil }, background: newBackground(), routes: map[routeKey]*route{}}
		defer p.background.close()
		send := func(handles ...uint64) {
			for _, h := range handles {
				m := &message.Reply{Handle: h, Resp: &session.Response{Status: session.OK}}
				p.send(&ring.Member{Num: 2}, false, &parcel{msg: m, identity: message.IdentityOf(m)})
			}
		}
		finish := func(want int, outcomes ...error) {
			t.Helper()
			for _, err := range outcomes {
				c.outcomes <- err
			}
			if synctest.Wait(); c.carried != want {
				t.Fatalf("%d parcels were carried, want %d", c.carried, want)
			}
		}
		send(1, 1, 2, 1, 2)
		finish(2, nil, nil)
		send(1, 3) // the second is lost with the connection
		finish(3, errors.New("broken"))
		send(3)
		finish(4, nil)
	})
}
