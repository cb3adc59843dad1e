// Command others tests Rafts of other people with package rafttest, and writes the results to
// README.md. That page says how to run it.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/others/bugs"
)

var (
	seeds = flag.Int("seeds", 100, "run each story with the seeds 1 to this number")
	only  = flag.String("only", "", "test only what has this in its name, and do not write the page")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "others:", err)
		os.Exit(1)
	}
}

// candidate is a Raft that is tested.
type candidate struct {
	name, version string
	args          []string // for go test
}

func run() error {
	page, err := os.ReadFile("README.md")
	if err != nil {
		return fmt.Errorf("run this command in its own folder: %w", err)
	}
	before, rest, found := strings.Cut(string(page), begin)
	_, after, ends := strings.Cut(rest, end)
	if !found || !ends {
		return errors.New("README.md has no place for the results")
	}
	all := []candidate{
		{"go.etcd.io/raft", "", []string{"./etcd"}},
		{"github.com/hashicorp/raft", "", []string{"./hashicorp"}},
	}
	for i, module := range []string{"go.etcd.io/raft/v3", "github.com/hashicorp/raft"} {
		if all[i].version, err = output("go", "list", "-m", "-f", "{{.Version}}", module); err != nil {
			return err
		}
	}
	var table, red strings.Builder
	table.WriteString("| Raft | Version | Clusters | Result |\n|---|---|---|---|\n")
	red.WriteString("| Bug | " + all[0].name + " | " + all[1].name + " |\n|---|---|---|\n")
	for _, c := range all {
		if !strings.Contains(c.name, *only) {
			continue
		}
		r, err := c.test("TestConformance", *seeds)
		if err != nil {
			return err
		}
		fmt.Fprintf(&table, "| %s | %s | %d | %v |\n", c.name, c.version, r.clusters, r)
	}
	if *only != "" {
		return nil
	}
	for _, bug := range bugs.All {
		fmt.Fprintf(&red, "| It %s. |", bug[1])
		for _, c := range all[:2] {
			r, err := c.test("TestPlantedBug", min(*seeds, 30), "-bug", bug[0])
			if err != nil {
				return err
			}
			fmt.Fprintf(&red, " %s |", r.summary())
		}
		red.WriteString("\n")
	}
	return os.WriteFile("README.md", []byte(before+begin+table.String()+middle+red.String()+end+after), 0o644)
}

const (
	begin  = "<!-- results -->\n\n"
	middle = "\nEach of these bugs was put into the adapters, and must be found:\n\n"
	end    = "\n<!-- end -->"
)

func output(name string, args ...string) (string, error) {
	out, err := exec.Command(name, args...).Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}

// result is what came out of the tests of a candidate.
type result struct {
	clusters int // one for each story and seed
	stories  []*story
}

type story struct {
	name         string
	runs, failed int
	first        string // the first failure
}

// String lists the stories that failed.
func (r result) String() string {
	var failed []string
	for _, s := range r.stories {
		if s.failed > 0 {
			failed = append(failed, fmt.Sprintf("`%s` failed with %d of %d seeds: %s", s.name, s.failed, s.runs, strings.ReplaceAll(s.first, "|", "\\|")))
		}
	}
	if len(failed) == 0 {
		return "no failure"
	}
	return strings.Join(failed, "<br>")
}

// summary says how often any story failed, and why the first one did.
func (r result) summary() string {
	failed, first := 0, "not found"
	for _, s := range r.stories {
		if failed += s.failed; s.failed > 0 && first == "not found" {
			first, _, _ = strings.Cut(s.first, ":")
		}
	}
	return fmt.Sprintf("%d of %d clusters: %s", failed, r.clusters, first)
}

var (
	begins  = regexp.MustCompile(`^=== RUN   Test\w+/([\w-]+)/seed=`)
	failure = regexp.MustCompile(`^ +\w+\.go:\d+: (.*)`)
	fails   = regexp.MustCompile(`^ +--- FAIL: Test\w+/([\w-]+)/seed=`)
	panics  = regexp.MustCompile(`^(panic: .*|fatal error: .*)`)
)

// test runs the named test of a candidate.
func (c candidate) test(name string, seeds int, flags ...string) (r result, err error) {
	args := append([]string{"test", "-count=1", "-timeout=60m", "-v", "-run=^" + name + "$"}, c.args...)
	args = append(append(args, "-rafttest.seeds", fmt.Sprint(seeds)), flags...)
	out, err := exec.Command("go", args...).CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return r, err
	}
	now := &story{}
	for line := range strings.Lines(string(out)) {
		if m := begins.FindStringSubmatch(line); m != nil {
			if m[1] != now.name {
				now = &story{name: m[1]}
				r.stories = append(r.stories, now)
			}
			now.runs++
			r.clusters++
		} else if m := failure.FindStringSubmatch(line); m != nil && now.first == "" {
			now.first = m[1]
		} else if m := panics.FindStringSubmatch(line); m != nil {
			now.first, now.failed = m[1], now.failed+1
			break // the process has ended
		}
	}
	// The results come at the end.
	for line := range strings.Lines(string(out)) {
		if m := fails.FindStringSubmatch(line); m != nil {
			i := slices.IndexFunc(r.stories, func(s *story) bool { return s.name == m[1] })
			r.stories[i].failed++
		}
	}
	if r.clusters == 0 {
		return r, fmt.Errorf("go %s: %s", strings.Join(args, " "), out)
	}
	fmt.Fprintf(os.Stderr, "%s %s: %d clusters, %v\n", c.name, strings.Join(flags, " "), r.clusters, r)
	return r, nil
}
