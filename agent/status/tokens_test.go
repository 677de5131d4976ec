package status

import (
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/auth/token"
)

func TestNotices_shortLivedTokensWaitForTheirLastQuarter(t *testing.T) {
	t.Parallel()
	now, n := time.Now(), notices{}
	expired, hour, days := token.New(token.Read, now.Add(-time.Hour)), token.New(token.Read, now.Add(time.Hour)), token.New(token.Read, now.Add(25*time.Hour))
	want := func(after time.Duration, due ...token.Token) {
		t.Helper()
		if got := n.due([]token.Token{expired, hour, days}, now.Add(after)); !slices.Equal(got, due) {
			t.Errorf("after %v: %v, want %v", after, got, due)
		}
	}
	want(0, expired, days)
	want(44*time.Minute, expired, days)
	want(46*time.Minute, expired, hour, days)
	want(2*time.Hour, expired, hour, days)
}
