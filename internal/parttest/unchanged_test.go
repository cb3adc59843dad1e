package parttest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBufferThatIsUsedAgainIsNoticed(t *testing.T) {
	var u Unchanged
	buffer := []byte("x=1")
	u.Hand("the snapshot", buffer)
	u.Hand("entry 2", []byte("x=2"))
	buffer[2] = '3'
	require.PanicsWithValue(t, Changed(`the snapshot was "x=1" when it was saved, and is now "x=3"`), func() {
		u.Hand("entry 3", []byte("x=3"))
	})
}
