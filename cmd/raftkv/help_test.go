package main

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/kv/pages"
)

// goSpeak matches what only a Go programmer understands: pflag's notation for switches, a type in
// place of a flag's value, the name of a package, and a field that has a flag of its own.
var goSpeak = regexp.MustCompile(`\[=|--[\w-]+ (\*|(string|u?int|float|bool)\w*  |(duration|value)  )|stringArray|u?int64|` +
	`\b(kvclient|api|json|jsontext|strconv|slog|time)[:.] ?\w|parse error|context deadline|\?\w+=|` +
	`\b(IfVersion|WithTTL|KeysOnly|CountOnly|ExpectAbsent|CompareValue)\b[^"]`)

// runOffline runs a command line that ends before it contacts a server.
func runOffline(t *testing.T, args ...string) output {
	var stdout, stderr bytes.Buffer
	code := run(t.Context(), args, strings.NewReader(""), &stdout, &stderr)
	return output{stdout.String(), stderr.String(), code}
}

// eachCommand calls visit for cmd and all commands below it, with the words that call the command.
func eachCommand(cmd *cobra.Command, visit func(cmd *cobra.Command, words []string)) {
	visit(cmd, slices.Clip(strings.Fields(cmd.CommandPath())[1:]))
	for _, sub := range cmd.Commands() {
		eachCommand(sub, visit)
	}
}

func TestHelpAndFlagErrorsNameNothingOfGo(t *testing.T) {
	t.Parallel()
	root := rootCommand()
	root.InitDefaultCompletionCmd()
	eachCommand(root, func(cmd *cobra.Command, words []string) {
		help := runOffline(t, append(words, "--help")...)
		require.Zero(t, help.code)
		require.Empty(t, goSpeak.FindString(help.stdout), "raftkv %s --help", words)
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			if err := flag.Value.Set("?"); err != nil {
				require.NotRegexp(t, goSpeak, err.Error(), "raftkv %s --%s=?", words, flag.Name)
			}
		})
	})
}

func TestRefusalsNameNothingOfGo(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	for _, line := range []string{
		"scan \xc3", "export \xc3", "get \xc3", "watch \xc3", "delete --prefix \xc3", "scan --at 99999",
		"get k --with-ttl --consistency log", "put k v --if-version 7", "put k v --idempotency-key \xc3",
		"session list --kind x", "session list --limit -1", "session limits --places 1", "leader transfer 9", "member promote 9",
		"bench --clients -1", "bench --writes 2", "bench --distribution x",
	} {
		got := s.run(strings.Split(line, " ")...)
		require.NotZero(t, got.code, line)
		require.NotRegexp(t, goSpeak, got.stderr, line)
	}
}

func TestHelpGroupsCommandsAndHasValidExamples(t *testing.T) {
	t.Parallel()
	var page string
	eachCommand(rootCommand(), func(cmd *cobra.Command, words []string) {
		if len(words) == 1 {
			require.NotEmpty(t, cmd.GroupID, words)
		}
		for line := range strings.Lines(cmd.Example) {
			page += "    " + strings.TrimSpace(line) + "\n"
		}
	})
	for _, advice := range habits {
		page += "\n" + advice + "\n"
	}
	commands, err := pages.Commands(fstest.MapFS{"README.md": {Data: []byte("# Examples\n\n" + page)}})
	require.NoError(t, err)
	require.Greater(t, len(commands), 50)
	for _, c := range commands {
		c.Args = allowNegativeNumbers(rootCommand(), c.Args)
		_, err := c.Parse(rootCommand())
		require.NoError(t, err, c)
	}
}

func TestHabitsFromEtcdctlLeadToOurCommand(t *testing.T) {
	t.Parallel()
	lines := map[string]string{
		"get app/ --prefix":         "raftkv scan PREFIX",
		"del app/ --prefix":         "raftkv delete --prefix PREFIX",
		"endpoint status --cluster": "raftkv status",
	}
	for key, advice := range habits {
		line, complete := strings.CutPrefix(key, "raftkv ")
		if !complete {
			line = "get " + key
		}
		lines[line] = advice
	}
	for line, advice := range lines {
		got := runOffline(t, strings.Fields(line)...)
		require.Equal(t, api.ExitRefused, got.code, line)
		require.Contains(t, got.stderr, advice, "if you have added `raftkv %s`, remove it from habits in cmd/raftkv/help.go", line)
	}
}

func TestScanAndExportTakeThePrefixAsAFlag(t *testing.T) {
	t.Parallel()
	newShell(t, startNode(t).HTTPAddr()).expect(
		step{args: "put a 1", stdout: "OK\n"},
		step{args: "put b 2", stdout: "OK\n"},
		step{args: "scan --prefix b", stdout: "b\t2\n"},
		step{args: "export --prefix b", stdout: `{"Key":"b","Value":"2"}` + "\n"},
		step{args: "scan a --prefix b", code: 1, stderr: "only once"},
	)
}

func TestWaiterIsToldThatTheLockNeverExpires(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(step{args: "put forever x", stdout: "OK\n"}, step{args: "put limited x --ttl 1h", stdout: "OK\n"})
	require.Contains(t, s.run("lock", "forever", "--wait", "1ms", "--", binary).stderr, "has no TTL")
	require.NotContains(t, s.run("lock", "limited", "--wait", "1ms", "--", binary).stderr, "has no TTL")
}

func TestHelpBeginsWithUsageAndExamplesAndNamesItsArguments(t *testing.T) {
	t.Parallel()
	eachCommand(rootCommand(), func(cmd *cobra.Command, words []string) {
		help := runOffline(t, append(words, "--help")...).stdout
		require.True(t, strings.HasPrefix(help, cmd.Short+"\n\nUsage:"), help)
		require.Contains(t, help, strings.TrimSpace(cmd.Long))
		require.NotContains(t, help, " TEXT ")
	})
	require.Contains(t, runOffline(t, "member", "add", "--help").stdout, "Examples:\n  raftkv member add 4=127.0.0.1:9083\n\nThe servers")
}

// An example can be wider, because a command must stay on one line.
func TestHelpFitsEightyColumns(t *testing.T) {
	t.Parallel()
	exampleLines, wide := regexp.MustCompile(`\nExamples:(\n.+)+`), regexp.MustCompile(`(?m)^.{81,}`)
	eachCommand(rootCommand(), func(cmd *cobra.Command, words []string) {
		help := runOffline(t, append(words, "--help")...).stdout
		help = strings.ReplaceAll(help, userSessionFile(), "FILE") // a default whose length depends on the machine
		assert.Empty(t, wide.FindAllString(exampleLines.ReplaceAllString(help, ""), -1), cmd.CommandPath())
	})
}

func TestAFirstGuessGetsTheNextStep(t *testing.T) {
	t.Parallel()
	for line, advice := range map[string]string{
		"stauts":               "did you mean status?",
		"member lsit":          "did you mean list?",
		"get k --json":         "use -w json",
		"get k -o json":        "use -w json",
		"status --output=json": "use -w json",
		"serve --json":         "usage: raftkv serve",
		"serve x":              "--raft ADDR [--cluster",
		"GET a":                "did you mean get?",
		"member LIST":          "did you mean list?",
		"put k v --tll 5s":     "--tll; see `raftkv put --help`",
		"put k --oops":         "put -- before it",
		"put k -oops":          "put -- before it",
	} {
		got := runOffline(t, strings.Fields(line)...)
		require.Equal(t, api.ExitRefused, got.code, line)
		require.Contains(t, got.stderr, advice, line)
	}
}

func TestAWildcardThatMatchesNothingIsExplained(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	for line, advice := range map[string]string{
		"scan a*":               "`raftkv scan a`",
		"scan a* --all -w json": "`raftkv scan a`",
		"scan a* --count":       "`raftkv scan a`",
		"delete a*":             "`raftkv delete --prefix a`",
		"delete --prefix a*":    "`raftkv delete --prefix a`",
	} {
		s.expect(step{args: "put a* 1", stdout: "OK\n"})
		require.Empty(t, s.run(strings.Fields(line)...).stderr, "%s finds the key a*", line)
		s.run("delete", "a*")
		got := s.run(strings.Fields(line)...)
		require.Zero(t, got.code, line)
		require.Contains(t, got.stderr, advice, line)
	}
	require.Empty(t, s.run("scan", "a").stderr)
}
