package labs

import (
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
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
