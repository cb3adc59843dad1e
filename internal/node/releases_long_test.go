//go:build long

package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// testdata/COMMIT has the file of server 1 of each part, as the programs of that release wrote it.
// From part 5 on, the clients 1 to 7 have each appended their number to x. From part 6 on, the file
// has a snapshot with entries after it. Never change these files.
func TestSystemDataFilesOfEveryReleaseOpen(t *testing.T) {
	files, err := filepath.Glob("testdata/*/*.data")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(file, func(t *testing.T) {
			var part int
			_, err := fmt.Sscanf(filepath.Base(file), "part%d-", &part)
			require.NoError(t, err)
			data, err := os.ReadFile(file)
			require.NoError(t, err)

			// The header ends with the cluster's ports, which differ in each run of this test.
			c := newCluster(t, part)
			header, rest, _ := strings.Cut(string(data), "[")
			_, saves, _ := strings.Cut(rest, "]")
			require.NoError(t, os.WriteFile(c.dataFile(1), fmt.Appendf(nil, "%s%v%s", header, c.ports, saves), 0o600))

			c.start(1, 2) // server 2 is empty, so only server 1 can win the first election
			if part == 3 {
				c.awaitOutput(`: "hello"`, 1, 2)
				return
			}
			if part >= 5 {
				c.post("/append", `{"Key":"x","Value":"1","ClientID":1,"RequestID":1}`) // a retry
			}
			c.typeUntil("get x", `"Value":"1234567"`)
		})
	}
}
