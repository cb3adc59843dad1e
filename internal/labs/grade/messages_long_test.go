//go:build long

package grade

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

// editNamed returns one submission of a part's folder "wrong" or "variants".
func editNamed(t *testing.T, part, folder, name string) edit {
	list := edits(t, part, folder)
	return list[slices.IndexFunc(list, func(e edit) bool { return e.name == name })]
}

// resultOf runs one check, and the checks that it needs, on a submission.
func resultOf(t *testing.T, e edit, id string) labs.Result {
	lab, err := labs.Load(e.part)
	require.NoError(t, err)
	var v labs.Verdict
	require.NoError(t, lab.WithProgram(t.Context(), handIn(t, lab, t.TempDir(), e.name, e).Path, func(binary string) error {
		v, err = lab.Judge(t.Context(), binary, judge.Options{Only: id})
		return err
	}))
	return v.Checks[len(v.Checks)-1]
}

// The file of a wrong submission records only the broken rule. The event must lead to the mistake, too.
func TestEventsLeadToTheMistake(t *testing.T) {
	for _, c := range []struct{ part, name, id, event string }{
		{"part2", "never-looks-before", "replication/5", `PrevLogIndex=.*got: its reply has Success=true`},
		{"part3", "longer-log-taken-for-an-append", "save/1", `changedFrom`},
		{"part6", "placeholder-overwrites-a-sent-entry", "reply/1", `compact its log up to entry 1 .*log.startAfter overwrites entry 1`},
		{"part6", "storage-shares-the-log", "reply/1", `MapStorage.Save must copy`},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Regexp(t, c.event, resultOf(t, editNamed(t, c.part, "wrong", c.name), c.id).Event)
		})
	}
}

// A client never sees Result.IsDuplicate, so a service can set it beside the first result.
func TestAFirstResultCanBeMarkedAsADuplicate(t *testing.T) {
	e := editNamed(t, "part5", "variants", "original-result")
	for i, hunk := range e.change {
		e.change[i].After = strings.Replace(hunk.After, "\t\treturn kvs.lastResultPerClient[cmd.ClientID]\n",
			"first := kvs.lastResultPerClient[cmd.ClientID]\nfirst.IsDuplicate = first.ResultFound\nreturn first\n", 1)
	}
	e.change = append(e.change, bugs.Hunk{
		File: "part5-dedup/kvservice/kvservice.go", Before: "\tif result.IsDuplicate {\n", After: "\tif result.IsDuplicate && !result.ResultFound {\n",
	})
	r := resultOf(t, e, "extra/1")
	require.Equal(t, labs.OK, r.Status, "%+v", r)
}
