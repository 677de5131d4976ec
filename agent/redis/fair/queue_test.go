package fair

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueue_order(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := Queue{Turns: 1}
		end := q.Take(t.Context(), 0)
		var order []string
		ask := func(name string, client int64, takes time.Duration) {
			go func() {
				defer q.Take(ForClient(t.Context(), client), takes)()
				order = append(order, name)
				time.Sleep(takes)
			}()
			synctest.Wait()
		}
		for range 3 {
			ask("greedy", 1, time.Second)
		}
		ask("modest", 2, time.Second)
		ask("short", 3, time.Millisecond)
		if len(order) > 0 {
			t.Fatalf("%v have run without a turn", order)
		}
		end()
		time.Sleep(time.Minute)
		synctest.Wait()
		if want := []string{"short", "greedy", "modest", "greedy", "greedy"}; !slices.Equal(order, want) {
			t.Errorf("the order is %v, want %v", order, want)
		}
	})
}

func TestQueue_losesNoTurnToOneThatGivesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := Queue{Turns: 2}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		first, second := q.Take(ctx, 0), q.Take(ctx, 0)
		if q.Take(ctx, 0) != nil {
			t.Fatal("there is a third turn")
		}
		first()
		second()
		for range q.Turns {
			if q.Try() == nil || q.Waiting() > 0 {
				t.Error("a turn is lost")
			}
		}
	})
}

func TestQueue_lightWorkDoesNotStarveHeavyWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q, heavy := Queue{Turns: 4}, &Class{Least: 4, Most: 4}
		light := q.Try()
		ctx, giveUp := context.WithCancel(t.Context())
		go q.TakeFor(ctx, heavy, 0)
		synctest.Wait()
		go func() { q.Take(t.Context(), time.Second)() }()
		if synctest.Wait(); q.Try() != nil || q.Waiting() != 2 {
			t.Error("light work has overtaken")
		}
		giveUp()
		if synctest.Wait(); q.Waiting() > 0 {
			t.Error("light work waits behind one that has given up")
		}
		if light(); q.TryFor(heavy) == nil {
			t.Error("a turn is lost")
		}
	})
}

func TestClass_weighsWhatRecentWorkHasCost(t *testing.T) {
	t.Parallel()
	c := &Class{Least: 10, Most: 100}
	c.Observe(1000)
	if c.Observe(0); c.weight() <= 90 || c.weight() >= 100 {
		t.Errorf("after a costly and a cheap piece: %d", c.weight())
	}
	for range 40 {
		c.Observe(0)
	}
	if c.weight() != c.Least {
		t.Errorf("after many cheap pieces: %d", c.weight())
	}
}
