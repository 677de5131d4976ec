package server

import (
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	leaktest.Main(m)
}
