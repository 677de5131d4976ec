package engine

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/store/session"
)

// A restarted process takes only such ids for those of new visitors.
func TestMint_datesIDsAfterTheLoadedRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	id := c.create(0, time.Hour)
	c.do(1, &session.Request{Kind: session.Patch, ID: id, Attrs: []session.Attr{{Name: "a", Value: []byte("1")}}})
	_, _, appendSlot := c.engines[1].Save(nil)
	records, stopped := appendSlot(nil, 0), time.UnixMilli(c.now.Wall)

	c.now.Wall -= time.Minute.Milliseconds()
	o := c.options(1)
	o.Boot = member.Boot{99}
	e := New(o, hclog.NewNullLogger())
	if err := e.Load(records, e.WallTime(), e.WallTime()); err != nil {
		t.Fatal(err)
	}
	e.Adopt(c.table)
	id, _ = e.View().Mint(o.ID, e.WallTime())
	if parts, err := e.View().Keys.Parse(string(id)); err != nil || !parts.Issued.After(stopped) {
		t.Errorf("the id is from %v, and the stop was at %v: %v", parts.Issued, stopped, err)
	}
}

func TestMint_datesIDsAheadAfterACrash(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	o := c.options(1)
	o.Boot = member.Boot{99}
	restarted := New(o, hclog.NewNullLogger())
	restarted.Adopt(c.table)
	for e, want := range map[*Engine]int64{c.engines[1]: 0, restarted: 2} {
		id, _ := e.View().Mint(o.ID, e.WallTime())
		parts, err := e.View().Keys.Parse(string(id))
		if ahead := parts.Issued.Unix() - e.WallTime().Unix(); err != nil || ahead != want {
			t.Errorf("the id is %d s ahead, want %d: %v", ahead, want, err)
		}
	}
}
