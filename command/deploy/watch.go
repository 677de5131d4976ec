package deploy

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/outcomes"
	"github.com/rondel-project/rondel/api"
)

const (
	watchEvery = 500 * time.Millisecond
	// leastErrors keeps one user's odd request from undoing a release.
	leastErrors = 3
	// enough is how many requests say something about the old version.
	enough = 20
	// doubtFactor is how much longer the watch lasts if errors are more frequent, but too few to be sure.
	doubtFactor = 3
	// failedProbes is how many checks in a row the new version has to fail.
	failedProbes = 2
)

// responses returns what users have got from an instance, or nothing if the agent cannot say.
func responses(ctx context.Context, t target) api.Responses {
	if traffic, err := t.agent.ServiceTrafficAt(ctx, t.node, t.id); err == nil && traffic.Responses != nil {
		return *traffic.Responses
	}
	return api.Responses{}
}

// watchResponses returns why the new version is clearly worse than the old one, or "". An interrupt ends the watch.
func (c *Command) watchResponses(ctx context.Context, t target, before api.Responses) (why string) {
	if c.watch == 0 || c.to.Rollback {
		return ""
	}
	c.say("Watching the responses to users for %s.", c.watch)
	old, now := baseline(before), outcomes.Counts{}
	for began, failures := time.Now(), 0; ; {
		select {
		case <-ctx.Done():
			return ""
		case <-time.After(watchEvery):
		}
		if seen := outcomes.Counts(responses(ctx, t).Total); seen.Requests > now.Requests { // a proxy may not have replied
			now = seen
		}
		if why := worse(now, old); why != "" {
			return why
		}
		// A version that has exited sends no responses.
		if _, err := t.agent.DeployAt(ctx, t.node, t.id, c.to, true); !isFailedCheck(err) {
			failures = 0
		} else if failures++; failures == failedProbes {
			return messageOf(err)
		}
		limit := c.watch
		if isDoubtful(now, old) || failures > 0 {
			limit *= doubtFactor
		}
		if time.Since(began) >= limit {
			break
		}
	}
	switch {
	case now.Requests == 0:
		c.say("No response to a user was counted, so only its checks speak for it.")
	case isDoubtful(now, old):
		c.say("Warning: after %s it has more errors than the old version, but too few to be sure: %d failures and %d with a 4xx status in %d requests.", doubtFactor*c.watch, now.Failed, now.Rejected, now.Requests)
	default:
		c.say("It has failed %d of %d requests.", now.Failed, now.Requests)
	}
	return ""
}

// isFailedCheck reports whether an agent has checked the new version, and found it unhealthy. An agent that is
// away or busy gives the same code, and says nothing about that version.
func isFailedCheck(err error) bool {
	return api.HasCode(err, api.CodeUnavailable) && strings.Contains(messageOf(err), " is not healthy: ")
}

// baseline returns what the new version is compared with.
func baseline(before api.Responses) outcomes.Counts {
	if before.Recent.Requests >= enough {
		return outcomes.Counts(before.Recent)
	}
	return outcomes.Counts(before.Total)
}

// worse says how the responses of a new version are clearly worse than those of the old one, or returns "".
func worse(now, old outcomes.Counts) string {
	failures, usual := now.Failures(), old.Failures()
	if usual.Bad == 0 { // that the old version has had few requests is no excuse
		usual.Of = max(usual.Of, enough, failures.Of)
	}
	if failures.Bad >= leastErrors && failures.Ratio() >= outcomes.NotableFailures && failures.Exceeds(usual) {
		return fmt.Sprintf("the new version failed %d of %d requests, the old one %d of %d", now.Failed, now.Requests, old.Failed, old.Requests)
	}
	if r := now.Rejections(); r.Bad >= leastErrors && r.Ratio() >= outcomes.NotableRejections && old.Requests > 0 && r.Exceeds(old.Rejections()) {
		return fmt.Sprintf("the new version answered %d of %d requests with a 4xx status, the old one %d of %d", now.Rejected, now.Requests, old.Rejected, old.Requests)
	}
	return ""
}

// isDoubtful reports whether more requests could show that the new version is worse.
func isDoubtful(now, old outcomes.Counts) bool {
	return now.Failures().Ratio() >= max(outcomes.NotableFailures, 2*old.Failures().Ratio()) ||
		now.Rejections().Ratio() >= max(outcomes.NotableRejections, 2*old.Rejections().Ratio())
}
