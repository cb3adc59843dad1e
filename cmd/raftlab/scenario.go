package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/internal/bugs"
	"raftkv/internal/core"
	"raftkv/internal/scenario"
	"raftkv/internal/userfile"
)

func newScenario() *cobra.Command {
	c := &cobra.Command{
		Use:   "scenario",
		Short: "Run stories, scripted scenarios that each test one rule",
		Long: `A story is a small file that tests one rule of Raft. docs/stories/README.md
describes the language. To select a story, give its file name in docs/stories,
or a path.`,
		Example: `  raftlab scenario list
  raftlab scenario run figure8`,
		Args: cobra.NoArgs,
	}
	c.AddCommand(newScenarioList(), newScenarioRun())
	return c
}

// stories reads those that are named, or all of docs/stories.
func stories(names []string) ([]*scenario.Story, error) {
	if len(names) == 0 {
		root, err := bugs.Root(".")
		if err != nil {
			return nil, err
		}
		if names, err = userfile.Glob(root, "docs/stories/*.txt"); err != nil {
			return nil, err
		}
	}
	var all []*scenario.Story
	for _, name := range names {
		story, err := readStory(name)
		if err != nil {
			return nil, err
		}
		all = append(all, story)
	}
	return all, nil
}

func readStory(name string) (*scenario.Story, error) {
	file := name
	text, err := userfile.ReadText(file)
	if errors.Is(err, os.ErrNotExist) {
		root, rootErr := bugs.Root(".")
		if rootErr != nil {
			return nil, rootErr
		}
		file = filepath.Join(root, "docs", "stories", strings.TrimSuffix(name, ".txt")+".txt")
		text, err = userfile.ReadText(file)
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("there is no story %s; raftlab scenario list prints the names", name)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the story %s: %w", name, err)
	}
	return scenario.Parse(file, string(text))
}

func storyName(s *scenario.Story) string { return strings.TrimSuffix(filepath.Base(s.File), ".txt") }

func newScenarioList() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the stories", Args: cobra.NoArgs}
	format := c.Flags().StringP("write-out", "w", "text", "the output `FORMAT`: text, or json for one object per line")
	c.RunE = func(c *cobra.Command, _ []string) error {
		all, err := stories(nil)
		if err != nil {
			return err
		}
		line, ok := storyForms[*format]
		if !ok {
			return fmt.Errorf("unknown output format %q; use text or json", *format)
		}
		for _, s := range all {
			fmt.Fprintln(c.OutOrStdout(), line(s))
		}
		return nil
	}
	return c
}

var storyForms = map[string]func(*scenario.Story) string{
	"text": func(s *scenario.Story) string {
		return fmt.Sprintf("%-38s %-6s %-24s %s", storyName(s), s.From, strings.Join(append(s.Rules, s.Pitfalls...), " "), s.Title)
	},
	"json": func(s *scenario.Story) string {
		return mustJSON(struct {
			Name, Title     string
			Rules, Pitfalls []string `json:",omitempty"`
			Paper           string   `json:",omitempty"`
			From            string
		}{storyName(s), s.Title, s.Rules, s.Pitfalls, s.Paper, s.From})
	},
}

func newScenarioRun() *cobra.Command {
	c := &cobra.Command{
		Use:   "run [NAME…]",
		Short: "Play stories on the store's Raft",
		Long: `Play the named stories, or all of them, on the store's Raft. If a story fails,
run prints the failing line, what was expected, what happened, and the last
steps. The exit status is then 1.`,
		Example: `  raftlab scenario run
  raftlab scenario run figure8 majority`,
	}
	format := c.Flags().StringP("write-out", "w", "text", "the output `FORMAT`: text, or json for one object per line")
	c.RunE = func(c *cobra.Command, names []string) error {
		if *format != "text" && *format != "json" {
			return fmt.Errorf("unknown output format %q; use text or json", *format)
		}
		all, err := stories(names)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return errors.New("there are no stories in docs/stories; specify a story file, or restore that folder")
		}
		return playStories(c.OutOrStdout(), all, *format == "json")
	}
	return c
}

func playStories(w io.Writer, all []*scenario.Story, asJSON bool) error {
	failed := 0
	for _, s := range all {
		err := s.Play(core.Raft, false)
		why := ""
		if err != nil {
			failed++
			why = err.Error()
		}
		switch {
		case asJSON:
			fmt.Fprintln(w, mustJSON(struct {
				Name    string
				OK      bool
				Problem string `json:",omitempty"`
			}{storyName(s), err == nil, why}))
		case err == nil:
			fmt.Fprintf(w, "ok      %s\n", storyName(s))
		default:
			fmt.Fprintf(w, "FAILED  %s\n%s\n", storyName(s), why)
		}
	}
	if !asJSON {
		fmt.Fprintf(w, "%d of %d stories hold\n", len(all)-failed, len(all))
	}
	if failed > 0 {
		return errFound
	}
	return nil
}

// mustJSON returns v as JSON. v must have only texts, numbers and flags.
func mustJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}
