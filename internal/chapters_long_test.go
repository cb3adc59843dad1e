//go:build long

package internal

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
)

var (
	// task matches a box that asks the reader to write or change code.
	task = regexp.MustCompile(`(?m)^> \*\*(Try|Your earlier code).*\n(>.*\n)*`)

	// solution matches a folded block that answers a task.
	solution = regexp.MustCompile(`(?s)<details( class="solution"|><summary>The ).*?</details>`)

	// checkOutput matches a block in which a chapter quotes the output of raftlab check. The HTML comment
	// above the block names the lab, and patches in testdata/reader, joined by "+". The patches turn our
	// functions into the reader's: they put in the obvious version, and take out what a later task asks for.
	checkOutput = regexp.MustCompile("(?s)<!-- check \\S+ (\\S+) -->\n```text\n(.*?)```")

	// namedCheck matches the name of a check in a sentence, and the claim that it passes.
	namedCheck = regexp.MustCompile("`([a-z]+/\\d+)`(,?[\\s>]+passes)?")

	// failingGroup matches the claim that no check of a group passes.
	failingGroup = regexp.MustCompile("`([a-z]+/)` checks\\s+still fail")

	// promisedScore matches what a place to stop says about the reader's points.
	promisedScore = regexp.MustCompile(`at\s+least\s+(\d+)\s+points`)

	// setUp matches the commands with which a chapter leads from the previous lab's folder to its own.
	setUp = regexp.MustCompile(`(?m)^    raftlab (skeleton .*)\n    cd (.*)`)

	// inLabFolder matches the other commands for the lab's folder: a check in running text, and a part's program.
	inLabFolder = regexp.MustCompile("`raftlab (check --only \\S+)`|(?m)^    go run (\\S+/serve) 1$")
)

// A reader carries the code of the previous lab, and writes only what each task asks for. What the chapter
// says about the checks between one task and the next must be true for that code. After the last task,
// all checks pass. TestChaptersShowTheExtraSteps covers the optional exercises.
func TestChaptersAreTrueForTheReadersCode(t *testing.T) {
	root, err := filepath.Abs("..")
	require.NoError(t, err)
	t.Setenv("RAFTKV", root)
	raftlab := filepath.Join(t.TempDir(), "raftlab.exe")
	out, err := exec.Command("go", "build", "-o", raftlab, "../cmd/raftlab").CombinedOutput()
	require.NoError(t, err, "%s", out)

	r := reader{raftlab: raftlab}
	for i, chapter := range []string{
		"02-elections", "03-commands", "04-persistence", "05-a-key-value-service", "07-exactly-once", "08-snapshots", "09-reads", "10-membership",
	} {
		text := read(t, filepath.Join("../docs/chapters", chapter+".md"))
		r.begin(t, labs.Parts()[i], text)
		between := task.Split(text, -1)
		require.NotRegexp(t, namedCheck, between[0])
		for n, box := range task.FindAllString(text, -1) {
			r.write(t, box, between[n+1])
			if step := box + between[n+1]; namedCheck.MatchString(step) || checkOutput.MatchString(step) || promisedScore.MatchString(step) {
				t.Run(fmt.Sprint(chapter, "/task", n+1), func(t *testing.T) { r.testClaims(t, step) })
			}
		}
		t.Run(chapter+"/end", func(t *testing.T) {
			require.Empty(t, r.lab.Todos(r.dir), "no task asks for these changes")
			printed, err := r.run("check")
			require.NoError(t, err, printed)
			r.testCommands(t, text)
		})
	}
	r.testCommands(t, read(t, "../docs/chapters/11-leadership-transfer.md"))
}

// reader is the folder of a reader who follows the chapters.
type reader struct {
	raftlab, dir string
	lab          labs.Lab
}

// begin carries the reader's code into the next lab, with the commands that its chapter prints.
func (r *reader) begin(t *testing.T, part, chapter string) {
	lab, err := labs.Load(part)
	require.NoError(t, err)
	if r.lab = lab; r.dir == "" {
		r.dir = filepath.Join(t.TempDir(), "mine")
		require.NoError(t, lab.Skeleton(r.dir, nil))
		return
	}
	commands := setUp.FindStringSubmatch(chapter)
	require.NotNil(t, commands, "the chapter does not set up %s", part)
	printed, err := r.run(commands[1])
	require.NoError(t, err, printed)
	r.dir = filepath.Join(r.dir, commands[2])
	if part == "part6" { // the reader makes sendEntries compile long before the task that changes it
		file := filepath.Join(r.dir, lab.Dir, "replication.go")
		indexing := strings.NewReplacer("cm.log[prev]", "cm.log.at(prev)", "cm.log[prev+1:]", "cm.log.from(prev+1)")
		require.NoError(t, os.WriteFile(file, []byte(indexing.Replace(read(t, file))), 0o600))
	}
}

// testCommands runs a chapter's remaining commands for the lab's folder, once the reader has finished the lab.
func (r *reader) testCommands(t *testing.T, chapter string) {
	commands := inLabFolder.FindAllStringSubmatch(chapter, -1)
	require.NotEmpty(t, commands)
	for _, m := range commands {
		if m[1] != "" {
			printed, _ := r.run(m[1]) // the reader has not done the optional exercise
			require.Regexp(t, "FAIL +"+strings.Fields(m[1])[2], printed)
			continue
		}
		serve := exec.Command("go", "run", m[2], "-h") // a real server would listen on a fixed port
		serve.Dir = r.dir
		printed, _ := serve.CombinedOutput()
		require.Contains(t, string(printed), "-ports")
	}
}

// write takes our version of the functions that a task names. A task can also ask which carried functions
// must change. Then the solution in the text after the task names them.
func (r *reader) write(t *testing.T, box, after string) {
	asks := map[string]string{"drop": box, "change": box + strings.Join(solution.FindAllString(after, -1), "")}
	cut := read(t, filepath.Join("labs", r.lab.Part, "cut.txt"))
	for _, m := range regexp.MustCompile(`(?m)^(drop|change) ((?:\w+\.)?(\w+))`).FindAllStringSubmatch(cut, -1) {
		if regexp.MustCompile(fmt.Sprintf("[`.]%[1]s`|#%[1]s -->|func \\(.*?\\) %[1]s\\(", m[3])).MatchString(asks[m[1]]) {
			_, err := r.lab.Take(r.dir, m[2])
			require.NoError(t, err)
		}
	}
}

// testClaims tests what a task and the text after it say about the checks.
func (r *reader) testClaims(t *testing.T, text string) {
	quotes := checkOutput.FindAllStringSubmatch(text, -1)
	require.LessOrEqual(t, len(quotes), 1)
	transcript := ""
	if len(quotes) == 1 {
		r, transcript = r.withPatches(t, strings.Split(quotes[0][1], "+")), quotes[0][2]
	}
	for _, call := range strings.Split(transcript, "$ raftlab ")[1:] {
		args, quoted, _ := strings.Cut(call, "\n")
		printed, _ := r.run(args) // the check fails, so its exit code is not 0
		require.Regexp(t, linesInOrder(quoted), printed, "raftlab %s", args)
	}
	for _, m := range namedCheck.FindAllStringSubmatch(text, -1) {
		if m[2] == "" {
			require.Contains(t, transcript, m[1], "the chapter must say that the check passes, or quote its output")
			continue
		}
		printed, err := r.run("check --only " + m[1])
		require.NoError(t, err, printed)
	}
	if m := promisedScore.FindStringSubmatch(text); m != nil {
		var v labs.Verdict
		printed, _ := r.run("check -w json")
		require.NoError(t, json.Unmarshal([]byte(printed), &v), printed)
		promised, _ := strconv.Atoi(m[1])
		require.GreaterOrEqual(t, v.Points, promised)
		t.Log(v.Points, "points")
	}
	for _, m := range failingGroup.FindAllStringSubmatch(text, -1) {
		printed, _ := r.run("check")
		require.Regexp(t, "FAIL +"+m[1], printed)
		require.NotRegexp(t, "ok +"+m[1], printed)
	}
}

// withPatches returns a copy of the reader's folder with these patches.
func (r *reader) withPatches(t *testing.T, patches []string) *reader {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(r.dir)))
	for _, patch := range patches {
		change, err := bugs.ParseChange(read(t, filepath.Join("testdata/reader", r.lab.Part, patch+".txt")))
		require.NoError(t, err)
		changed, err := change.Apply(dir)
		require.NoError(t, err, patch)
		for name, text := range changed {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
	}
	return &reader{r.raftlab, dir, r.lab}
}

func (r *reader) run(args string) (printed string, err error) {
	cmd := exec.Command(r.raftlab, strings.Fields(args)...)
	cmd.Dir = r.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// linesInOrder returns a pattern for output that has the quoted lines, with any others between them.
// In a line, … stands for any text.
func linesInOrder(quoted string) string {
	lines := slices.Collect(strings.Lines(regexp.QuoteMeta(quoted)))
	return "(?m)^" + strings.ReplaceAll(strings.Join(lines, `(?:.*\n)*`), "…", ".*")
}
