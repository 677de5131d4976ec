package frontend

import (
	"testing"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestResetKey_isTheMembersOwn(t *testing.T) {
	t.Parallel()
	s := secret.New()
	a, b := member.NewID(), member.NewID()
	if resetKey(s, a) == resetKey(s, b) {
		t.Error("one member can reset the connections of another")
	}
	if before, after := resetKey(s, a), resetKey(s, a); before != after {
		t.Error("the key is another after a restart")
	}
}
