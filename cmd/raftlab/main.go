// Command raftlab runs Raft clusters in virtual time and shows what happens. Command
// raftkv is the store itself.
//
//	raftlab chaos --seeds 1000    run many clusters with many faults
//	raftlab replay --seed 17      run one of them again, step by step
//	raftlab shrink --seed 17      find a few faults with which it still fails
//	raftlab scenario run          play the stories; each tests one rule
//	raftlab hash --seeds 20       print a number for each run, to compare machines
//	raftlab explore               step through the code, a story or a seed in a browser
//	raftlab play part3            play a part of the course by hand
//	raftlab zoo run               famous bugs, and whether the tests catch them
//	raftlab skeleton part2        a part with holes; --from carries your code into it
//	raftlab check                 what is right in it and what is not yet
//	raftlab hint replication/3    help, in three steps
//	raftlab grade submissions     the marks of a class
//	raftlab starter part2         a template repository with a workflow
//	raftlab autograder part2      a zip for Gradescope
//	raftlab test ~/6.5840         test a Raft in the style of MIT's lab or of the posts
//	raftlab test -- ./my-raft     test a Raft in any language
//
// docs/testing.md says what is simulated and how to read a run.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"raftkv/internal/bugs"
	"raftkv/internal/kv/release"
	"raftkv/internal/kv/setting/commands"
	"raftkv/internal/labs/grade"
	"raftkv/internal/sim"
)

// errFound reports that a seed or a story has failed. The failure has been printed.
var errFound = errors.New("a run has failed")

func main() {
	grade.UnpackIfAsked()
	bugs.Unpack = sync.OnceValues(unpackSources)
	root := newCommand()
	err := commands.RefuseSlips(root, os.Args[1:])
	if err == nil {
		err = root.Execute()
	}
	if err != nil {
		if errors.Is(err, context.Canceled) { // by Ctrl-C
			err = errors.New("interrupted")
		}
		if !errors.Is(err, errFound) && !errors.Is(err, errNotAll) {
			fmt.Fprintln(plainText{os.Stderr}, "raftlab:", err)
		}
		os.Exit(1)
	}
}

func newCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "raftlab",
		Short: "Simulate Raft clusters, step through them, and check and grade labs",
		Example: `  raftlab explore lesson=1
  raftlab skeleton part1 --out lab1
  raftlab chaos --seeds 50`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       release.Line("raftlab"),
		PersistentPreRun: func(c *cobra.Command, _ []string) {
			if c.Name() == "help" {
				return // after SetOut, cobra would report an unknown topic on the standard output
			}
			c.SetOut(plainText{c.OutOrStdout()})
			c.SetErr(plainText{c.ErrOrStderr()})
			warnOfOtherSources(c)
		},
	}
	root.InitDefaultVersionFlag() // otherwise cobra takes the command after -v for that flag's value, and skips it
	root.SetVersionTemplate("{{.Version}}\n")
	addGroup(root, "Learn how Raft works:", newExplore(), newPlay(), newScenario(), newZoo())
	addGroup(root, "Write and test your own Raft:", newSkeleton(), newCheck(), newHint(), newTest())
	addGroup(root, "Teach a class:", newGrade(), newAutograder(), newStarter())
	addGroup(root, "Test the store in the simulator:", newChaos(), newReplay(), newShrink(), newHash())
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return fmt.Errorf("%w; %s", err, cmp.Or(commands.FormatAdvice(c, err), "see "+c.CommandPath()+" --help"))
	})
	commands.ReadAsTyped(root)
	commands.PlainHelp(root)
	return root
}

// addGroup adds commands that --help lists together under a title.
func addGroup(root *cobra.Command, title string, members ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range members {
		c.GroupID = title
		if !c.Runnable() {
			c.Args, c.RunE, c.SuggestionsMinimumDistance = cobra.ArbitraryArgs, helpWithSuggestion, 2
		}
		root.AddCommand(c)
	}
}

// helpWithSuggestion runs a command that only has subcommands. Cobra corrects typos only at the top level.
func helpWithSuggestion(c *cobra.Command, args []string) error {
	err := c.Help()
	if similar := c.SuggestionsFor(c.Flags().Arg(0)); len(args) > 0 && len(similar) > 0 {
		c.PrintErrf("raftlab: unknown command %q; did you mean %s?\n", args[0], strings.Join(similar, " or "))
	}
	return err
}

// profileFlag adds the flag --profile, and returns a function that reads it.
func profileFlag(c *cobra.Command) func() (sim.Profile, error) {
	name := c.Flags().String("profile", sim.Full.Name, "the `NAME` of the workload: "+profileNames())
	return func() (sim.Profile, error) { return sim.ProfileNamed(*name) }
}

func profileNames() string {
	var names []string
	for _, p := range sim.Profiles() {
		names = append(names, p.Name)
	}
	return strings.Join(names, ", ")
}
