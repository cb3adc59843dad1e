package labs

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/judge"
)

func TestNarrow(t *testing.T) {
	var candidates []string
	for i := range 60 {
		candidates = append(candidates, strconv.Itoa(i))
	}
	var ours []string
	has := func(function string) bool { return slices.Contains(ours, function) }
	for name, c := range map[string]struct {
		passes func() bool
		want   []string
		either bool
		most   int // reruns
	}{
		"one mistake":               {func() bool { return has("41") }, []string{"41"}, false, 10},
		"two mistakes":              {func() bool { return has("7") && has("41") }, []string{"7", "41"}, false, 17},
		"ours hides the mistake":    {func() bool { return has("7") || has("41") }, []string{"7", "41"}, true, 17},
		"one of ours needs another": {func() bool { return has("20") && (!has("3") || has("50")) }, []string{"20"}, false, 18},
		"one of ours never works":   {func() bool { return has("20") && !has("3") }, []string{"20"}, false, 23},
	} {
		reruns := 0
		found, either := narrow(candidates, func(selected []string) bool {
			ours, reruns = selected, reruns+1
			return c.passes()
		})
		require.ElementsMatch(t, c.want, found, name)
		require.Equal(t, c.either, either, name)
		require.LessOrEqual(t, reruns, c.most, name)
	}
}

func TestSplit(t *testing.T) {
	shown := judge.Probed{Property: "the rule", Events: 5}
	sameRule, early, late := judge.Probed{Property: "the rule", Events: 7}, judge.Probed{Events: 6}, judge.Probed{Events: 9}
	for name, c := range map[string]struct {
		keepingA, keepingB judge.Probed
		want               string
	}{
		"the same failure":  {sameRule, shown, "[b] [a]"},
		"the same rule":     {late, sameRule, "[b] [a]"},
		"each is a cause":   {shown, shown, "[a b] []"},
		"only both explain": {late, early, "[b a] []"},
	} {
		behind, later := split([]string{"a", "b"}, shown, func(ours []string) judge.Probed {
			return map[string]judge.Probed{"b": c.keepingA, "a": c.keepingB}[ours[0]]
		})
		require.Equal(t, c.want, fmt.Sprint(behind, later), name)
	}
}
