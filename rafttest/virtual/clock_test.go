package virtual

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestOrderOfEvents(t *testing.T) {
	var c Clock[string]
	c.Schedule(3, "e")
	c.Schedule(2, "c")
	c.Schedule(2, "cancelled")
	c.Schedule(2, "d")
	c.Schedule(0, "b")
	c.ScheduleFirst("a")
	c.Cancel(func(what string) bool { return what == "cancelled" })
	for i, at := range []time.Duration{0, 0, 2, 2, 3} {
		if got, want := c.Step(), "abcde"[i:i+1]; got != want || c.Now() != at {
			t.Fatalf("%s happens at %v; want %s at %v", got, c.Now(), want, at)
		}
	}
	if c.SkipTo(1); c.Now() != 3 {
		t.Fatalf("the time went back to %v", c.Now())
	}
}

func TestClockBesideAStableSort(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var c Clock[int]
	var want []event[int]
	step := func() {
		slices.SortStableFunc(want, func(a, b event[int]) int { return int(a.at - b.at) })
		if got := c.Step(); got != want[0].what || c.Now() != want[0].at {
			t.Fatalf("%d happens at %v; want %d at %v", got, c.Now(), want[0].what, want[0].at)
		}
		want = want[1:]
	}
	for i := range 1000 {
		at := c.Now() + time.Duration(random.IntN(300))
		c.Schedule(at, i)
		want = append(want, event[int]{at, i})
		if random.IntN(3) == 0 {
			step()
		}
	}
	for len(want) > 0 {
		step()
	}
}
