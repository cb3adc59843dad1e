package anyraft

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"raftkv/internal/anyraft/drive"
	"raftkv/internal/parttest"
)

// Moment returns the virtual time of the last event.
func (o Outcome) Moment() time.Duration {
	if len(o.Events) == 0 {
		return 0
	}
	return o.Events[len(o.Events)-1].At
}

// stepLine is a line of the report of a run.
type stepLine struct {
	text    string
	routine bool // a lost message, or a step that has changed nothing
	printed bool // the tested code has printed this line
}

// Steps returns the run as lines, with what the tested code has printed between them. If the argument
// all is false, Steps leaves out lost messages, and steps that have changed nothing, such as most
// heartbeats. The last step is always kept.
func (o Outcome) Steps(all bool) (texts []string) {
	for _, l := range o.stepLines(all) {
		texts = append(texts, l.text)
	}
	return texts
}

// LastSteps returns the end of Steps(false). It shortens long stretches of prints, so that they
// cannot push the steps off the screen.
func (o Outcome) LastSteps() (texts []string) {
	const mostSteps, mostPrints, mostFinalPrints, mostLetters = 20, 8, 30, 300
	steps, prints, skipped, most := 0, 0, 0, mostFinalPrints
	endStretch := func() {
		if skipped > 0 {
			texts = append(texts, fmt.Sprintf("           … %d more printed lines; add --trace to see them", skipped))
		}
		prints, skipped = 0, 0
	}
	for _, l := range slices.Backward(o.stepLines(false)) {
		switch {
		case l.printed && prints < most && steps < mostSteps:
			if prints++; utf8.RuneCountInString(l.text) > mostLetters {
				l.text = fmt.Sprintf("%.*s…", mostLetters, l.text)
			}
			texts = append(texts, l.text)
		case l.printed:
			skipped++
		case steps < mostSteps:
			if prints > 0 {
				most = mostPrints
			}
			endStretch()
			steps, texts = steps+1, append(texts, l.text)
		}
	}
	endStretch()
	slices.Reverse(texts)
	return texts
}

func (o Outcome) stepLines(all bool) []stepLine {
	var lines []stepLine
	if o.printsLeftOut > 0 {
		lines = append(lines, stepLine{text: fmt.Sprintf("(Your code has printed more than %d MB. The first %d bytes are left out.)", drive.OutputLimit>>20, o.printsLeftOut), printed: true})
	}
	step := -1 // the index in lines of the latest step
	for _, e := range o.Events {
		at := fmt.Sprintf("%7.3f s  ", e.At.Seconds())
		switch {
		case e.Kind == drive.Step:
			step = len(lines)
			lines = append(lines, stepLine{text: fmt.Sprintf("%sserver %d: %s", at, e.Server, e.Text), routine: true})
		case e.Kind == drive.Changed && !e.Timer && step >= 0:
			lines[step] = stepLine{text: lines[step].text + " => " + e.Text}
		case e.Kind == drive.Changed:
			lines = append(lines, stepLine{text: fmt.Sprintf("%sserver %d => %s", at, e.Server, e.Text)})
		case e.Kind == drive.Note:
			lines = append(lines, stepLine{text: at + e.Text})
		case e.Kind == drive.Lost:
			lines = append(lines, stepLine{text: fmt.Sprintf("%slost from server %d to server %d: %s", at, e.Server, e.To, e.Text), routine: true})
		case e.Kind == drive.Printed:
			prefix := at + "  " + printer(e) + " prints | "
			for text := range strings.Lines(e.Text) {
				if text = strings.TrimRight(text, " \r\n"); text != "" {
					lines = append(lines, stepLine{text: prefix + strings.ToValidUTF8(text, "?"), printed: true})
				}
			}
		}
	}
	// If the cluster makes no progress, its latest messages show why, although they change nothing.
	keep := 0
	if o.Rule == "Liveness" {
		keep = 8
	}
	var kept []stepLine
	for i, l := range slices.Backward(lines) {
		if all || !l.routine || i == step || keep > 0 {
			kept = append(kept, l)
		}
		if !l.printed {
			keep--
		}
	}
	slices.Reverse(kept)
	return kept
}

// printer returns who has printed the text of an event.
func printer(e drive.Event) string {
	switch {
	case e.Clerk != "":
		return drive.ClerkNote + e.Clerk
	case e.Server < 0:
		return "your code"
	}
	return fmt.Sprint("server ", e.Server)
}

var frame = regexp.MustCompile(`(?m)^(?:created by )?(\S+?)(?:\([^()]*\)| in goroutine \d+)?\n\t(.+:\d+)`)

// ownFrames reduces goroutine stacks to the frames in the tested code, with the paths of the user's
// files. Goroutines with the same frames are shown once, with their number. Goroutines that wait for
// a lock come last, because the goroutine that holds the lock is usually the cause.
func (p *Program) ownFrames(stacks string) string {
	copied, root := filepath.ToSlash(p.dir)+"/copy/", p.raft.root
	if here, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(here, root); err == nil && len(rel) < len(root) && sameFolder(rel, root) {
			root = rel
		}
	}
	var first, locked []string
	count := map[string]int{}
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		var lines []string
		for _, m := range frame.FindAllStringSubmatch(stack, -1) {
			if file, ok := strings.CutPrefix(m[2], copied); ok && !strings.Contains(file, "raftlab_") && len(lines) < 4 {
				lines = append(lines, fmt.Sprintf("  %s  %s", original(root, file), m[1][strings.LastIndex(m[1], "/")+1:]))
			}
		}
		state, _ := parttest.Header(stack)
		if state == "" || len(lines) == 0 {
			continue
		}
		list, what := &first, state
		if strings.Contains(stack, drivePath+"/locks.(*RWMutex).take") {
			list, what = &locked, "waits for a lock"
		}
		text := what + "\n" + strings.Join(lines, "\n")
		if count[text]++; count[text] == 1 {
			*list = append(*list, text)
		}
	}
	// A goroutine that holds the lock and waits for it again has the deepest stack.
	slices.SortStableFunc(locked, func(a, b string) int { return strings.Count(b, "\n") - strings.Count(a, "\n") })
	var out []string
	for _, text := range slices.Concat(first[:min(len(first), 8)], locked[:min(len(locked), 8)]) {
		if count[text] == 1 {
			out = append(out, "a goroutine: "+text)
		} else {
			out = append(out, fmt.Sprintf("%d goroutines: %s", count[text], text))
		}
	}
	return strings.Join(out, "\n")
}

// Checked returns lines that tell the user which fields of the Raft the first test scenario has found,
// and which rules can therefore be checked.
func Checked(found drive.Found, o Options) []string {
	if !found.Leader {
		return nil
	}
	rules := "one leader in a term; terms never fall; no deadlock or panic"
	if found.Commands {
		rules += "; all servers apply the same commands in order"
	}
	lines := []string{"Checked through your methods alone: " + rules + "."}
	say := func(what, path, named, flag, rules string) {
		switch {
		case path != "":
			lines = append(lines, fmt.Sprintf("The field %s behaves like the %s, so this is checked, too: %s.", path, what, rules))
		case named != "":
			lines = append(lines, fmt.Sprintf("No field %s has behaved like the %s, so this is not checked: %s.", named, what, rules))
		default:
			lines = append(lines, fmt.Sprintf("The %s was not found, so this is not checked: %s. Name it with %s FIELD.", what, rules, flag))
		}
	}
	say("vote", found.Vote, o.Vote, "--vote", "one vote in a term")
	if found.Commands {
		say("log", found.Log, o.Log, "--log", "logs match; a majority and each new leader have all applied entries")
	}
	if found.Log != "" && found.Snapshots && !found.LogAfterSnapshot {
		lines = append(lines, "After a snapshot, that field lacks some of the later entries, so the stories with snapshots do not check the log.")
	}
	return lines
}
