//go:build long

package explore

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whatever a visitor does to parts 6 to 8, the page can describe it, and no rule is broken.
func TestLaterPartsUnderRandomOrders(t *testing.T) {
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 0))
		text, after := fmt.Sprintf("part=part%d&seed=%d&servers=5&do=", 6+seed%3, seed), 30
		for range 12 {
			orders := []string{"crash+%d", "restart+%d", "isolate+%d", "A+append+x+%d", "B+put+y+%d", "C+get+x+to+%d", "voters+2,4,%d"}
			next := fmt.Sprintf("%s%d:"+orders[random.IntN(len(orders))]+";%d:heal;", text, after, 1+random.IntN(5), after+20)
			if Follow(next).Error == "" { // a client can be busy, and only part 8 has voters
				text, after = next, after+40
			}
		}
		told := story(runLink(t, text))
		require.Greater(t, after, 150, text)
		for _, bad := range []string{"is broken", "The run stops", "not linearizable", "a second time"} {
			require.NotContains(t, told, bad, text)
		}
	}
}
