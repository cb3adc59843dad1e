package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftkv/internal/anyraft"
	"raftkv/internal/bugs"
	"raftkv/internal/gotool"
	"raftkv/internal/userfile"
)

func newZoo() *cobra.Command {
	c := &cobra.Command{
		Use:   "zoo",
		Short: "Plant bugs and see which tests find them",
		Long: `Put a bug into the code and see which test finds it (mutation testing). The bugs
are described in docs/zoo. The commands that run tests need Go to be installed.
In a clone of raftkv they use the sources of that clone, but do not change them.`,
		Example: `  raftlab zoo list
  raftlab zoo show double-vote
  raftlab zoo try double-vote
  raftlab zoo run double-vote
  raftlab zoo overlay double-vote`,
		Args: cobra.NoArgs,
	}
	c.AddCommand(newZooList(), newZooShow(), newZooTry(), newZooRun(), newZooOverlay())
	return c
}

// zooBugs returns the root of the repository and its bugs: those with the names, or all
// if there are no names.
func zooBugs(names []string) (root string, chosen []bugs.Bug, err error) {
	if root, err = bugs.Root("."); err != nil {
		return "", nil, err
	}
	all, err := bugs.Bugs(root)
	if err != nil {
		return "", nil, err
	}
	chosen, err = bugs.Named(all, names)
	return root, chosen, err
}

func newZooList() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the bugs",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			_, all, err := zooBugs(nil)
			if err != nil {
				return err
			}
			fmt.Fprint(c.OutOrStdout(), bugs.List(all))
			return nil
		},
	}
}

func newZooShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show NAME…",
		Short: "Print a bug's description, its patch and the tests that find it",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, names []string) error {
			root, chosen, err := zooBugs(names)
			if err != nil {
				return err
			}
			for _, b := range chosen {
				fmt.Fprintf(c.OutOrStdout(), "%s\nThese tests pass without the bug:\n\n", b.Text)
				if !isCurrentFolder(root) {
					fmt.Fprintf(c.OutOrStdout(), "    cd %s\n", anyraft.Quote(root))
				}
				for _, p := range b.Probes {
					fmt.Fprintf(c.OutOrStdout(), "    %s\n", p.Command())
				}
				fmt.Fprintln(c.OutOrStdout())
			}
			return nil
		},
	}
}

func newZooTry() *cobra.Command {
	return &cobra.Command{
		Use:   "try NAME [FOLDER | TEST | FOLDER TEST]",
		Short: "Run one test with the bug planted",
		Long: `Print the patch that plants the bug, then run one test with the patch and print
its output. By default this is the first test on the bug's page. FOLDER or TEST
chooses another test from that page. With both FOLDER and TEST you can run any
test, such as one that you have just written. Such a test finds the bug only if
it also passes 20 times in a row without the bug.

If only the simulator finds the bug, try runs the page's seeds until one fails.
The exit status is 1 if the test does not find the bug.`,
		Example: `  raftlab zoo try double-vote
  raftlab zoo try double-vote part1-election`,
		Args: cobra.RangeArgs(1, 3),
		RunE: func(c *cobra.Command, args []string) error {
			root, chosen, err := zooBugs(args[:1])
			if err != nil {
				return err
			}
			test, err := testOf(chosen[0], args[1:])
			if err != nil {
				return err
			}
			return tryBug(c.Context(), c.OutOrStdout(), root, chosen[0], test, len(args) == 3)
		},
	}
}

// testOf returns the test that the arguments of zoo try ask for.
func testOf(b bugs.Bug, args []string) (bugs.Probe, error) {
	var folder string
	if len(args) > 0 {
		folder = filepath.ToSlash(filepath.Clean(args[0])) // tab completion adds a slash
	}
	if len(args) == 2 {
		return bugs.Probe{Package: folder, Test: args[1]}, nil
	}
	for _, p := range b.Probes {
		if p.Package != "" && (len(args) == 0 || folder == p.Package || args[0] == p.Test || folder == testedFolder(b, p)) {
			return p, nil
		}
	}
	if len(args) == 0 {
		return b.Probes[0], nil // seeds of the simulator
	}
	return bugs.Probe{}, fmt.Errorf("%s lists no test or folder %q; to run any other test, give both FOLDER and TEST", b.Page(), args[0])
}

var testTime = regexp.MustCompile(`\d+\.\d+s`)

// testHasRun matches the line of a failed package. A package that does not compile has no time there.
var testHasRun = regexp.MustCompile(`(?m)^FAIL\s+\S+\s+\d+\.\d+s`)

// tryBug runs a test with the bug. isOwn says that the user has named the test freely, so it can be theirs even if the
// bug's page lists that name.
func tryBug(ctx context.Context, w io.Writer, root string, b bugs.Bug, test bugs.Probe, isOwn bool) error {
	changed, err := b.Apply(root)
	if err != nil {
		return err
	}
	folder := testedFolder(b, test)
	diff := diffFor(b, folder)
	if diff == "" && strings.HasPrefix(folder, "part") && !slices.Contains(b.Probes, test) && !changesPart3For(b, folder) {
		return fmt.Errorf("the bug %s does not change any file in %s; %s lists its files", b.Name, folder, b.Page())
	}
	fmt.Fprintf(w, "%s\n\n", diff)
	if test.Package == "" {
		return trySeeds(ctx, w, root, b, test)
	}
	out, err := changed.Go(ctx, root, "test", "-count=1", "-vet=off", "-run", test.Pattern(), "./"+test.Package)
	if errors.Is(err, gotool.ErrSetup) {
		return err
	}
	fmt.Fprint(w, testTime.ReplaceAllString(out, "…s"))
	if err == nil {
		return errors.New("the test did not find the bug")
	}
	if !testHasRun.MatchString(out) {
		return fmt.Errorf("the test did not run: %w", err)
	}
	if !isOwn { // zoo run checks that the page's tests pass without the bug
		return nil
	}
	if err := tryWithoutBug(ctx, w, root, test); err != nil {
		return err
	}
	fmt.Fprintf(w, "\n%s finds the bug %s: it fails with the bug, and passes %d times in a row without it.\n", test.Test, b.Name, healthyRuns)
	return nil
}

// healthyRuns is how often a user's test must pass without the bug.
const healthyRuns = 20

// tryWithoutBug returns an error unless a test passes in every run on the unchanged code. A test that always fails,
// or fails by chance, would otherwise find every bug.
func tryWithoutBug(ctx context.Context, w io.Writer, root string, test bugs.Probe) error {
	out, err := bugs.Files(nil).Go(ctx, root, "test", fmt.Sprint("-count=", healthyRuns), "-failfast", "-vet=off", "-v",
		"-run", test.Pattern(), "./"+test.Package)
	if errors.Is(err, gotool.ErrSetup) {
		return err
	}
	// go test also succeeds if the test is skipped or does not exist. It prints spaces in a name as underscores.
	passes := strings.Count(out, "--- PASS: "+strings.ReplaceAll(test.Test, " ", "_")+" (")
	if err == nil && passes >= healthyRuns {
		return nil
	}
	fmt.Fprintf(w, "\nWithout the bug:\n%s", testTime.ReplaceAllString(out, "…s"))
	return fmt.Errorf("the test does not pass without the bug %d times in a row, so it did not find the bug", healthyRuns)
}

// trySeeds runs the simulator with the bug in the code, until a seed fails.
func trySeeds(ctx context.Context, w io.Writer, root string, b bugs.Bug, seeds bugs.Probe) error {
	fmt.Fprintf(w, "simulating seeds %d to %d with the %s profile\n", seeds.From, seeds.To, seeds.Profile)
	out, found, err := b.Hunt(ctx, root, seeds)
	fmt.Fprint(w, out)
	switch {
	case err != nil:
		return fmt.Errorf("the simulator failed for another reason: %w", err)
	case !found:
		return errors.New("none of the seeds exposed the bug")
	}
	return nil
}

// changesPart3For reports whether a bug changes part 3, and the part in folder runs on part 3.
func changesPart3For(b bugs.Bug, folder string) bool {
	return (strings.HasPrefix(folder, "part4") || strings.HasPrefix(folder, "part5")) && diffFor(b, "part3-persistence") != ""
}

// testedFolder returns the top-level folder with the code that a test of a bug is about.
// The stories of all parts are in one package: internal/parts TestPart2/late-vote is about
// part2-commands.
func testedFolder(b bugs.Bug, test bugs.Probe) string {
	number, isStory := strings.CutPrefix(test.Test, "TestPart")
	for _, hunk := range b.Change {
		if folder, _, _ := strings.Cut(hunk.File, "/"); isStory && strings.HasPrefix(folder, "part"+number[:1]) {
			return folder
		}
	}
	folder, _, _ := strings.Cut(test.Package, "/")
	return folder
}

// diffFor returns the part of a bug's patch that matters for the code in a top-level
// folder: the changes in a part of the tutorial, or all changes outside the tutorial.
func diffFor(b bugs.Bug, folder string) string {
	var diff strings.Builder
	for _, file := range strings.SplitAfter("\n"+b.Diff, "\n--- ") {
		name, _, _ := strings.Cut(file, "/")
		isPart := strings.HasPrefix(name, "part")
		if name != "\n--- " && (name == folder || !isPart && !strings.HasPrefix(folder, "part")) {
			diff.WriteString("--- " + strings.TrimSuffix(file, "--- "))
		}
	}
	return strings.TrimSpace(diff.String())
}

var errEscaped = errors.New("the tests did not find every bug")

func newZooRun() *cobra.Command {
	c := &cobra.Command{
		Use:   "run [NAME…]",
		Short: "Check that the tests find each bug",
		Long: `For each bug, run the tests on its page twice. Without the bug they must pass.
With the bug they must fail and say what is broken. By default, all the bugs are
run. The exit status is 1 if a test does not find its bug, or if a patch does
not apply.`,
	}
	jobs := c.Flags().Int("jobs", runtime.GOMAXPROCS(0), "how many bugs to run in parallel")
	c.RunE = func(c *cobra.Command, names []string) error {
		root, chosen, err := zooBugs(names)
		if err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		began, done := time.Now(), 0
		results, err := bugs.Run(ctx, bugs.Options{Root: root, Jobs: *jobs, Report: func(r bugs.Result) {
			done++
			fmt.Fprintf(c.ErrOrStderr(), "%d of %d: %s: %s\n", done, len(chosen), r.Bug.Name, r.Verdict())
		}}, chosen)
		if err != nil {
			return err
		}
		fmt.Fprint(c.OutOrStdout(), bugs.Table(results))
		caught := 0
		for _, r := range results {
			if r.Caught {
				caught++
			} else {
				fmt.Fprintf(c.OutOrStdout(), "\nFAILED %s: %s\n", r.Bug.Name, r.Problem)
			}
		}
		fmt.Fprintf(c.OutOrStdout(), "%d of %d in %.0f s\n", caught, len(results), time.Since(began).Seconds())
		if caught < len(results) {
			return errEscaped
		}
		return nil
	}
	return c
}

func newZooOverlay() *cobra.Command {
	c := &cobra.Command{
		Use:   "overlay NAME",
		Short: "Write a build overlay, to run any command with a bug planted",
		Long: `Write the files that a bug changes to a folder, together with the list that go
build -overlay reads. Then print three commands: they find a simulator seed that
fails with the bug, shrink its run, and replay it. The go command stops if it
ignores the overlay, as it does when it measures the coverage of a changed
package.`,
		Args: cobra.ExactArgs(1),
	}
	dir := c.Flags().StringP("out", "o", "", "write the files to this `DIR` (default: a temporary folder)")
	c.RunE = func(c *cobra.Command, names []string) error {
		root, chosen, err := zooBugs(names)
		if err != nil {
			return err
		}
		changed, err := chosen[0].Apply(root)
		if err != nil {
			return err
		}
		if *dir == "" {
			if *dir, err = os.MkdirTemp("", "raftlab-"+names[0]+"-"); err != nil {
				return err
			}
		}
		if *dir, err = userfile.Abs(*dir); err != nil {
			return err
		}
		if err := os.MkdirAll(*dir, 0o755); err != nil {
			return err
		}
		flags, err := changed.RefusingCoverage().WriteOverlay(root, *dir)
		if err != nil {
			return err
		}
		for i, flag := range flags {
			flags[i] = anyraft.Quote(flag)
		}
		withBug := fmt.Sprintf("go run %s ./cmd/raftlab", strings.Join(flags, " "))
		if !isCurrentFolder(root) {
			withBug = anyraft.Quote(filepath.Join(*dir, "raftlab.exe")) // Windows needs the suffix
			fmt.Fprintf(c.OutOrStdout(), "go build -C %s %s -o %s ./cmd/raftlab\n", anyraft.Quote(root), strings.Join(flags, " "), withBug)
		}
		for _, next := range []string{"chaos --seeds 100", "shrink --seed N", "replay --decisions seed-N.json"} {
			fmt.Fprintln(c.OutOrStdout(), withBug, next)
		}
		return nil
	}
	return c
}
