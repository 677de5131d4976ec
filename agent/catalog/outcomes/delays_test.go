package outcomes

import (
	"slices"
	"testing"
)

func delayRow(instance string, waiting, answered uint64) DelayRow {
	return DelayRow{Subject{Member: "m", Instance: instance}, Delays{Waiting: waiting, Answered: answered}}
}

func TestPublishDelays_answersOnlyWhatOthersAsk(t *testing.T) {
	t.Parallel()
	bad, asked, healthy := delayRow("a", 2, 0), delayRow("b", 0, 50), delayRow("c", 1, 50)
	got := PublishDelays([]DelayRow{healthy, asked, bad}, []DelayRow{delayRow("b", 1, 0), delayRow("c", 0, 9)})
	if !slices.Equal(got, []DelayRow{bad, asked}) {
		t.Error(got)
	}
}

func TestAreDelaysUrgent(t *testing.T) {
	t.Parallel()
	for next, want := range map[DelayRow]bool{
		delayRow("a", 1, 120): false, delayRow("a", 2, 100): true, delayRow("a", 1, 10): true, delayRow("b", 1, 100): true,
	} {
		if got := AreDelaysUrgent([]DelayRow{delayRow("a", 1, 100)}, []DelayRow{next}); got != want {
			t.Errorf("%+v: %v", next, got)
		}
	}
}
