//go:build long

package parts

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVoteTestsOfPart3CatchTheBugsInTheirNames(t *testing.T) {
	for test, bug := range map[string]change{
		"TestStaleVoteReplyIgnored":       {"election.go", "reply.AskedTerm == cm.currentTerm && ", ""},
		"TestSameTermDoubleVotePrevented": {"election.go", "(cm.votedFor == None || cm.votedFor == from) &&", ""},
	} {
		t.Run(test, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), compile(t, "part3-persistence", bug), "-test.run", "^"+test+"$")
			cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "XDG_CACHE_HOME="+t.TempDir())
			out, err := cmd.CombinedOutput()
			require.Error(t, err, "%s", out)
			require.Contains(t, string(out), "Not equal", "the test's own assertion must fail")
		})
	}
}
