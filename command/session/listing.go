package session

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/rondel-project/rondel/api"
)

// largestPage is the most that an agent lists at once. Each page costs it a pass over all sessions.
const largestPage = 10_000

// errReplaced means that the agent's answers may be about other sessions than before.
var errReplaced = errors.New("the agent has restarted meanwhile, or its cluster may have lost sessions with a member")

// listAll calls f with each session, and returns the lineage for which the list holds.
func listAll(ctx context.Context, client *api.Client, retry *retrier, f func(api.SessionListEntry)) (string, error) {
	before, err := lineage(ctx, client, retry)
	if err != nil {
		return "", err
	}
	if err := eachSession(ctx, client, retry, f); err != nil {
		return "", err
	}
	after, err := lineage(ctx, client, retry)
	if err == nil && after != before {
		err = errReplaced
	}
	return after, err
}

// eachSession calls f with each session.
func eachSession(ctx context.Context, client *api.Client, retry *retrier, f func(api.SessionListEntry)) error {
	for in := (api.SessionList{Limit: pageSize}); ; in.Limit = largestPage {
		var page []api.SessionListEntry
		err := retry.do(ctx, func() (err error) {
			page, err = client.Sessions().List(ctx, in)
			return err
		})
		if err != nil {
			return fmt.Errorf("list the sessions: %w", err)
		}
		for _, s := range page {
			f(s)
			in.After = s.ID
		}
		if len(page) < in.Limit {
			return nil
		}
	}
}

// lineage returns a text that changes when the agent restarts, or its cluster may have lost sessions.
func lineage(ctx context.Context, client *api.Client, retry *retrier) (name string, err error) {
	err = retry.do(ctx, func() (err error) {
		name, err = client.Ring().Lineage(ctx)
		return err
	})
	if api.HasStatus(err, http.StatusNotFound) { // an earlier release, from which an upgrade exports
		return "", nil
	}
	return name, err
}
