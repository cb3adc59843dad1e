package drive

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBubbleOf(t *testing.T) {
	for head, bubble := range map[string]string{
		`goroutine 7 [running]:`:                                                    "",
		`goroutine 7 [sleep (durable), synctest bubble 31]:`:                        "31",
		`goroutine 7 [select (durable), synctest bubble 31] {peer: 1, role: "a]"}:`: "31",
		`goroutine 7 [running] {note: "synctest bubble 31"}:`:                       "",
	} {
		require.Equal(t, bubble, bubbleOf(head+"\nmain.f()"), head)
	}
}
