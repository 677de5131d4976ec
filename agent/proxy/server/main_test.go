package server

import (
	"testing"

	_ "github.com/rondel-project/rondel/agent/internal/contain/containtest" // a contained bug fails the tests
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }
