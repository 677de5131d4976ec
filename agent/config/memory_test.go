package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestLoad_warnsOfMaxMemoryThatDoesNotFit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		available     int64
		setting, want string
	}{
		{256 << 20, "25%", ""}, {256 << 20, "128MiB", ""}, {160 << 20, "25%", ""}, {4 << 30, "65%", ""}, {0, "1TiB", ""},
		{256 << 20, "75%", "set 128MiB or less"}, {256 << 20, "200MiB", "set 128MiB or less"}, {128 << 20, "64MiB", "set 16MiB or less"},
		{2 << 30, "2GiB", "set 1382MiB or less"}, {64 << 20, "25%", "give the agent 160MiB or more"},
	} {
		host := testHost()
		host.Memory = c.available
		warnings := mustLoad(t, Options{Host: host, Flags: []Setting{devFlag(), {"session.max_memory", c.setting, "-max-memory"}}}).Warnings
		if got := fmt.Sprint(warnings); strings.Contains(got, "session.max_memory") != (c.want != "") || !strings.Contains(got, c.want) {
			t.Errorf("%s of %d bytes: %s", c.setting, c.available, got)
		}
	}
}
