package cluster

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/leader"
	"github.com/rondel-project/rondel/agent/ring/snapshot"
	"github.com/rondel-project/rondel/agent/version"
	"github.com/rondel-project/rondel/api"
)

// Snapshot implements httpapi.Snapshots. It needs no leader.
func (c *Cluster) Snapshot() ([]byte, error) {
	t, err := c.table()
	if err != nil {
		return nil, err
	}
	about := api.Snapshot{
		Cluster: hex.EncodeToString(t.Cluster[:]), Created: time.Now().UTC().Truncate(time.Second), Version: version.Get().Version,
		Epoch: uint64(t.Epoch), Settings: c.describeSettings(t.Settings), Keys: len(t.Keys), Tokens: len(t.Tokens.List), Entries: len(t.Entries.Present()),
	}
	for _, num := range t.Order {
		about.Members = append(about.Members, t.Member(num).Name)
	}
	return snapshot.File{Snapshot: about, Table: ring.AppendTable(nil, t)}.Encode()
}

// Restore implements httpapi.Snapshots.
func (c *Cluster) Restore(ctx context.Context, b []byte, force bool, check func(context.Context, []ring.Entry, bool) error) (api.Snapshot, error) {
	file, err := snapshot.Decode(b)
	if err != nil {
		return file.Snapshot, fault.New(fault.ErrInvalid, err)
	}
	saved, err := ring.DecodeTable(file.Table)
	if err != nil {
		return file.Snapshot, fault.New(fault.ErrInvalid, fmt.Errorf("version %s has written this snapshot, and this agent cannot read it: upgrade all agents to that version first: %w", file.Version, err))
	}
	t, err := c.table()
	if err != nil {
		return file.Snapshot, err
	}
	next := configSettings(saved.Settings)
	if saved.Settings.Backend != t.Settings.Backend { // sessions stay where they are
		now := configSettings(t.Settings)
		next.Replicas, next.OnPartition, next.Durability, next.AlwaysLoad = now.Replicas, now.OnPartition, now.Durability, now.AlwaysLoad
		next.Unsharded, next.ExpiryMargin = now.Unsharded, now.ExpiryMargin
	}
	if saved.Settings, err = c.nextSettings(ctx, t, next); err != nil {
		return file.Snapshot, err
	}
	if err := check(ctx, saved.Entries.Present(), force); err != nil {
		return file.Snapshot, err
	}
	if _, err := c.Execute(ctx, leader.Restore{Table: ring.AppendTable(nil, saved), Force: force, Now: time.Now().Unix()}); err != nil {
		return file.Snapshot, err
	}
	c.log.Info("an operator has restored a snapshot", "cluster", file.Cluster, "created", file.Created)
	c.awaitTable(ctx)
	return file.Snapshot, nil
}

// awaitTable waits until all members that respond have the present table, but not for long. A
// member without the restored keys would replace the cookies of its next clients.
func (c *Cluster) awaitTable(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var wanted ring.Epoch
	for {
		self := c.Sessions.View().Table.Epoch
		oldest, newest := self, self
		for _, m := range rpc.AskAll[memberSettings](ctx, c.Transport, c.Roster.Targets(), rpc.Settings, rpc.None{}) {
			if m.Err == nil {
				oldest, newest = min(oldest, m.Value.Epoch), max(newest, m.Value.Epoch)
			}
		}
		if wanted == 0 {
			wanted = newest // the leader has it
		}
		if oldest >= wanted {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}
