package sim

import (
	"runtime/debug"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
)

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	debug.SetGCPercent(400) // the simulation makes much garbage and keeps little
	m.Run()
}
