package health

import (
	"slices"
	"testing"

	"github.com/rondel-project/rondel/api"
)

func TestNotUpgraded(t *testing.T) {
	t.Parallel()
	speaking := func(name, protocol string) api.Member {
		return api.Member{Name: name, Status: "alive", Tags: map[string]string{"protocol": protocol}}
	}
	members := []api.Member{speaking("web1", "5"), speaking("web2", "5")}
	if names := notUpgraded(members); len(names) > 0 {
		t.Errorf("with one protocol: %q", names)
	}
	if names := notUpgraded(append(members, speaking("web3", "6"))); !slices.Equal(names, []string{"web1", "web2"}) {
		t.Errorf("beside a newer member: %q", names)
	}
}
