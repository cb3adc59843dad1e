package parttest

import (
	"fmt"
	"strings"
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

func TestChangeInALongBufferIsShown(t *testing.T) {
	var u Unchanged
	dots := strings.Repeat(".", 100)
	buffer := []byte(dots + "x=1")
	u.Hand("the snapshot", buffer)
	buffer[len(buffer)-1] = '3'
	want := fmt.Sprintf(`from offset 72, the snapshot was "%sx=1" when it was saved, and is now "%[1]sx=3"`, dots[:28])
	require.PanicsWithValue(t, Changed(want), func() { u.Hand("entry 3", []byte("x=3")) })
}
