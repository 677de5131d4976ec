package doctor

import (
	"slices"
	"testing"

	"github.com/rondel-project/rondel/api"
)

func TestInstances_namesEachAddressOfAHostName(t *testing.T) {
	t.Parallel()
	var f findings
	f.instances([]api.Service{{ID: "app", Address: "web", Lookup: "the lookup has failed", Addresses: []api.ServiceAddress{
		{ID: "app@10.0.0.1", Health: "passing"}, {ID: "app@10.0.0.2", Health: "critical", Reason: "status 500"},
	}}})
	var got []string
	for _, one := range f {
		got = append(got, one.Text)
	}
	want := []string{"app uses 2 addresses of web, and does not follow DNS: the lookup has failed", "app@10.0.0.2 is not healthy: status 500"}
	if !slices.Equal(got, want) {
		t.Errorf("findings %q, want %q", got, want)
	}
}

func TestInstances_failsForAMissingHostName(t *testing.T) {
	t.Parallel()
	var f findings
	f.instances([]api.Service{{ID: "app", Address: "web", Lookup: "the name does not exist", Checks: []api.CheckStatus{{Status: "critical", Output: "no name"}}}})
	if len(f) != 2 || f[0].Text != "app has no address of web: the name does not exist" || f[1].Text != "app is not healthy: no name" {
		t.Errorf("findings %+v", f)
	}
}
