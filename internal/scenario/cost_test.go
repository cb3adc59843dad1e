package scenario

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/core"
)

func BenchmarkLongStory(b *testing.B) {
	for _, commands := range []int{1000, 10_000} {
		text := "# A long story.\ncluster 1 2 3\n1 times out\ndeliver all\n" + strings.Repeat("1 submits x=1\ndeliver all\n", commands)
		b.Run(fmt.Sprint(commands), func(b *testing.B) {
			for b.Loop() {
				story, err := Parse("long.txt", text)
				require.NoError(b, err)
				require.NoError(b, story.Play(core.Raft, false))
			}
		})
	}
}

func TestAStoryThatOverwritesItsFirstDiskCanBePlayedAgain(t *testing.T) {
	story, err := Parse("twice.txt", `# Server 2 loses an entry.
disk 1 holds 1:a 2:b
disk 2 holds 1:a 1:old 1:old 1:old
cluster 1 2 3
? 2 log 1:a 1:old 1:old 1:old
1 times out
deliver all
? 2 log 1:a 2:b 3:-
`)
	require.NoError(t, err)
	for range 2 {
		require.NoError(t, story.Play(core.Raft, false))
	}
}
