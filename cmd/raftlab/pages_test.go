package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/explore"
	"raftkv/internal/kv/pages"
	"raftkv/internal/labs"
	"raftkv/internal/sim"
	"raftkv/internal/viewer"
)

// Each raftlab command of each page, also in running text, has its subcommand, flags and arguments
// right. The bugs, stories, labs, checks and lessons that it names exist.
func TestCommandsOfThePages(t *testing.T) {
	known := loadKnownNames(t)
	all, err := pages.Commands(pages.Project(t, known.root))
	require.NoError(t, err)
	checked := 0
	for _, c := range all {
		if c.Program != "raftlab" {
			continue
		}
		checked++
		if err := known.inCommand(c); err != nil {
			t.Errorf("%s: %v", c, err)
		}
	}
	require.NotZero(t, checked)
	t.Logf("%d commands", checked)
}

// knownNames is what a command can name.
type knownNames struct {
	t    *testing.T
	root string
	zoo  []bugs.Bug
	labs []labs.Lab
}

func loadKnownNames(t *testing.T) knownNames {
	t.Helper()
	root, zoo, err := zooBugs(nil)
	require.NoError(t, err)
	known := knownNames{t: t, root: root, zoo: zoo}
	for _, part := range labs.Parts() {
		lab, err := labs.Load(part)
		require.NoError(t, err)
		known.labs = append(known.labs, lab)
	}
	return known
}

// inCommand returns an error if a command line does not parse, or names something that does not exist.
func (k knownNames) inCommand(c pages.Command) error {
	cmd, err := c.Parse(newCommand())
	if err != nil {
		return err
	}
	return cmp.Or(k.inFlags(cmd), k.inArguments(cmd))
}

func (k knownNames) inFlags(cmd *cobra.Command) (err error) {
	value := func(name string) string {
		if !cmd.Flags().Changed(name) {
			return ""
		}
		return cmd.Flag(name).Value.String()
	}
	if profile := value("profile"); profile != "" {
		_, err = sim.ProfileNamed(profile)
	}
	if part := value("part"); part != "" && !slices.Contains(labs.Parts(), part) {
		return fmt.Errorf("there is no lab %s", part)
	}
	if only := value("only"); only != "" && cmd.Name() == "check" {
		return k.check(only)
	}
	return err
}

func (k knownNames) inArguments(cmd *cobra.Command) (err error) {
	args := cmd.Flags().Args()
	if len(args) == 0 || pages.Placeholder(args[0]) && !strings.Contains(args[0], "=") {
		return nil
	}
	switch strings.TrimPrefix(cmd.CommandPath(), "raftlab ") {
	case "zoo show", "zoo run", "zoo overlay":
		_, err = bugs.Named(k.zoo, args)
	case "zoo try":
		err = k.try(args)
	case "scenario run":
		_, err = stories(slices.DeleteFunc(args, func(name string) bool { return name == "my-story.txt" })) // the reader writes it
	case "hint":
		err = k.check(args[0])
	case "explore":
		err = k.link(args[0])
	}
	return err
}

func (k knownNames) try(args []string) error {
	chosen, err := bugs.Named(k.zoo, args[:1])
	if err != nil {
		return err
	}
	test, err := testOf(chosen[0], args[1:])
	if err != nil || len(args) < 3 {
		return err
	}
	return pages.HasTest(os.DirFS(k.root), []string{test.Package}, test.Pattern(), nil)
}

func (k knownNames) check(id string) error {
	for _, lab := range k.labs {
		if slices.ContainsFunc(lab.Checks, func(c labs.Check) bool { return c.ID == id }) {
			return nil
		}
	}
	return fmt.Errorf("no lab has the check %s", id)
}

// link follows a link of the explorer. It leaves out what takes long: a bug, and a seed of the simulator.
func (k knownNames) link(link string) error {
	if strings.HasSuffix(link, ".jsonl") {
		return nil
	}
	fields, err := explore.Fields(link)
	if err != nil {
		return err
	}
	if fields.Has("bug") {
		_, err = bugs.Named(k.zoo, fields["bug"])
		fields.Del("bug")
		link = fields.Encode()
	}
	if err == nil && !fields.Has("replay") {
		_, err = firstPage(k.t.Context(), viewer.Viewer{Root: k.root, Book: true}, link)
	}
	return err
}
