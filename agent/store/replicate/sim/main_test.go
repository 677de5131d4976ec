package sim

import (
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
)

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	m.Run()
}
