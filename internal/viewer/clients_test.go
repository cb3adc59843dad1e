package viewer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

const traceWithClient = `{"Kind":"run","Format":1}
{"Kind":"step","Server":1,"State":"leader","Term":1}
{"Kind":"call","At":1000000,"Client":1,"Call":1,"Name":"A","Text":"put x 1"}
{"Kind":"send","At":1000000,"Message":1,"Client":1,"To":1,"Text":"put x 1"}
{"Kind":"arrive","At":2000000,"Message":1,"Server":1}
{"Kind":"step","At":2000000,"Server":1,"State":"leader","Term":1,"Message":1,"Last":1}
{"Kind":"log","Server":1,"From":1,"Entries":[{"Term":1,"Text":"x=1","By":"A 1"}]}
{"Kind":"send","At":3000000,"Message":2,"Client":1,"From":1,"Text":"OK","Lost":"the network drops it"}
{"Kind":"note","At":4000000,"Client":1,"Text":"no answer from server 1"}
{"Kind":"network","At":5000000,"Text":"the network is healed"}
{"Kind":"send","At":6000000,"Message":3,"Client":1,"From":1,"Text":"OK"}
{"Kind":"arrive","At":7000000,"Message":3}
{"Kind":"answer","At":7000000,"Client":1,"Call":1,"Outcome":"OK"}
`

func TestClientWithNameHasColumn(t *testing.T) {
	run, err := followFile(t, traceWithClient)
	require.NoError(t, err)
	var picture []string
	for _, row := range run.Rows {
		if m := row.Message; m != nil {
			picture = append(picture, fmt.Sprintf("%d to %d: %s, arrives at %v", m.From, m.To, m.Text, m.Arrived))
		} else {
			picture = append(picture, fmt.Sprint(row.Column, row.Notes))
		}
	}
	require.Equal(t, []string{
		"1 [leader in term 1]", "-1 [put x 1]", "-1 to 1: put x 1, arrives at 2", "1 [appends entry 1: x=1]", "1 to -1: OK, arrives at 0",
		"-1 [no answer from server 1]", "0 [The network is healed.]", "1 to -1: OK, arrives at 7", "-1 [put x 1 → OK]",
	}, picture)
	for _, f := range run.Frames {
		require.Empty(t, f.World.Faults)
	}
}
