package frontend

import (
	"slices"
	"testing"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestIsServed_byABackupOnlyAfterTheFirstChecks(t *testing.T) {
	t.Parallel()
	self := member.NewID()
	instance := func(backup bool, health catalog.Health, reason string) catalog.Instance {
		return catalog.Instance{Member: self, Backup: backup, Health: health, Checks: []catalog.CheckState{{Health: health, Reason: reason}}}
	}
	backup, uncheckedBackup := instance(true, catalog.Passing, ""), instance(true, catalog.Critical, check.NotChecked)
	healthy, failed := instance(false, catalog.Passing, ""), instance(false, catalog.Critical, "connection refused")
	unchecked := instance(false, catalog.Critical, check.NotChecked)
	for name, tc := range map[string]struct {
		all  []catalog.Instance
		want bool
	}{
		"the backup is checked first":  {[]catalog.Instance{backup, unchecked}, false},
		"one of two has failed":        {[]catalog.Instance{backup, failed, unchecked}, false},
		"one of two is healthy":        {[]catalog.Instance{backup, healthy, unchecked}, true},
		"all others have failed":       {[]catalog.Instance{backup, failed}, true},
		"another backup is unchecked":  {[]catalog.Instance{backup, uncheckedBackup, failed}, true},
		"no instance has been checked": {[]catalog.Instance{uncheckedBackup, unchecked}, false},
	} {
		passing := slices.DeleteFunc(slices.Clone(tc.all), func(i catalog.Instance) bool { return i.Health == catalog.Critical })
		if got := isServed(tc.all, passing, self, true); got != tc.want {
			t.Errorf("%s: served is %v", name, got)
		}
	}
}
