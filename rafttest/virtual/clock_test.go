package virtual

import (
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
