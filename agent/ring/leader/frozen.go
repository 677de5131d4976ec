package leader

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// watch begins to probe a member for which requests are waiting (rule L2f).
func (r *run) watch(now time.Duration, p *Params) {
	if p.Frozen == 0 || r.isWatched(now, p) {
		return
	}
	r.watched = now
	if !r.probing {
		r.probeSent = never
	}
}

// isWatched reports whether a member was reported as silent, and has given no sign of life since.
func (r *run) isWatched(now time.Duration, p *Params) bool {
	return p.isRecent(now, r.watched) && max(r.heard, r.reachedVia) < r.watched
}

// isFrozen reports whether a watched member has answered neither this agent nor another one for
// Params.Frozen. Gossip would take twice as long.
func (r *run) isFrozen(now time.Duration, p *Params) bool {
	return r.isWatched(now, p) && now-r.watched >= p.Frozen && min(r.failed, r.unreachableVia) >= r.watched
}

// untilFrozen shortens a wait, so that it ends when the next watched member may count as frozen.
func untilFrozen(runs map[member.Number]*run, now, wait time.Duration, p *Params) time.Duration {
	for _, r := range runs {
		if due := r.watched + p.Frozen; r.isWatched(now, p) && due > now {
			wait = min(wait, due-now)
		}
	}
	return wait
}

// unwatchAfterPause ends all watches if this agent did not run for a while. Probes that timed out
// meanwhile say nothing about others.
func unwatchAfterPause(runs map[member.Number]*run, sinceLastStep time.Duration, p *Params) {
	if p.Frozen > 0 && sinceLastStep > p.Frozen/2 {
		for _, r := range runs {
			r.watched = never
		}
	}
}
