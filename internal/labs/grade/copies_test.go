package grade

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
)

// Other names and comments do not hide a copy.
func TestCopies(t *testing.T) {
	lab, err := labs.Load("part1")
	require.NoError(t, err)
	files, err := lab.Solution()
	require.NoError(t, err)
	forms := map[string]map[string]string{published: form(lab, files)}
	renamed, own := map[string][]byte{}, map[string][]byte{}
	for name, text := range files {
		renamed[name] = []byte(strings.NewReplacer("grant", "ok", "peerID ", "p ", "// ", "// so ").Replace(string(text)))
		own[name] = []byte(strings.NewReplacer("cm.restartTimer(", "cm.send(1, nil)\ncm.restartTimer(", "cm.state = ", "cm.state += 0; cm.state = ").Replace(string(text)))
	}
	forms["ada"], forms["bob"] = form(lab, renamed), form(lab, own)
	require.Regexp(t, `^the published solution \((\d) of \d functions\)$`, findCopies(forms).sameAs("ada"))
	require.Empty(t, findCopies(forms).sameAs("bob"))
}

func TestLogLinesDoNotHideACopy(t *testing.T) {
	lab, err := labs.Load("part4")
	require.NoError(t, err)
	files, err := lab.Solution()
	require.NoError(t, err)
	want := form(lab, files)
	require.Contains(t, want, "dropLostSubscriptions", "a log line counts towards the length of a function")
	const name = "kvservice/kvservice.go"
	require.Contains(t, string(files[name]), "kvs.kvlog(")
	files[name] = []byte(strings.ReplaceAll(string(files[name]), "kvlog", "debugf"))
	require.Equal(t, want, form(lab, files), "after renaming the logger")
	const newArgument = ", kvs.ds.data[cmd.Key])"
	require.Contains(t, string(files[name]), newArgument)
	files[name] = []byte(strings.ReplaceAll(string(files[name]), newArgument, ")"))
	require.Equal(t, want, form(lab, files), "with the log line of release 0.14")
}

func TestLogLinesDoNotMakeShortFunctionsACopy(t *testing.T) {
	lab, err := labs.Load("part4")
	require.NoError(t, err)
	forms := map[string]map[string]string{}
	for login, argument := range map[string]string{"ann": ", entry.Index", "bob": ", len(entry.Command)"} {
		code := `package kvservice; func (kvs *KVService) apply() { kvs.kvlog("here"` + strings.Repeat(argument, 10) + `) }`
		forms[login] = form(lab, map[string][]byte{"kvservice/kvservice.go": []byte(code)})
		require.Len(t, forms[login], 1)
	}
	require.Empty(t, findCopies(forms).sameAs("ann"))
}

func TestWordsOf(t *testing.T) {
	const body = `{ logf("%d", len(a), b); a = min(a, "z") } // done`
	require.Equal(t, "{ name1 ( name2 = name3 ( name2 , STRING ) }", strings.Join(wordsOf(body, true), " "))
	require.Equal(t, "{ name1 ( STRING , name2 ( name3 ) , name4 ) name3 = name5 ( name3 , STRING ) }", strings.Join(wordsOf(body, false), " "))
}

func TestSameAsNamesAtMostTen(t *testing.T) {
	forms := map[string]map[string]string{}
	for i := range 11 {
		forms[fmt.Sprint("s", i)] = map[string]string{"f": "shared", "g": "shared", "h": "shared"}
	}
	require.Regexp(t, `^(s\d+ \(3 of 3 functions\)(, |$)){10}$`, findCopies(forms).sameAs("s0"))
	forms["s11"] = forms["s0"]
	require.Regexp(t, `^(s\d+ \(3 of 3 functions\)(, )?){10} and others$`, findCopies(forms).sameAs("s0"))
}

func TestFunctionsThatEveryoneSharesMakeNoCandidates(t *testing.T) {
	forms := map[string]map[string]string{}
	for _, login := range []string{"ada", "bob", "cy"} {
		forms[login] = map[string]string{"f": "shared", "g": "shared", "h": login, "i": login}
	}
	require.Equal(t, []string{"ada", "ada"}, slices.Collect(findCopies(forms).candidates("ada")))
}

func TestSameAsAgreesWithComparingEveryPair(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 0))
	logins := strings.Fields("a b c d e f g h")
	for range 100 {
		forms := map[string]map[string]string{}
		for _, login := range logins {
			forms[login] = map[string]string{}
			for name := range rnd.IntN(7) {
				forms[login][fmt.Sprint(name)] = fmt.Sprint(rnd.IntN(3))
			}
		}
		c := findCopies(forms)
		for _, login := range logins {
			var want []string
			for _, other := range logins {
				if match, ok := c.match(login, other); ok {
					want = append(want, match)
				}
			}
			require.Equal(t, strings.Join(want, ", "), c.sameAs(login))
		}
	}
}
