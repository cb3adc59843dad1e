package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"

	"github.com/spf13/cobra"

	"raftkv"
	"raftkv/internal/bugs"
	"raftkv/internal/labs"
	"raftkv/internal/labs/platform"
)

func newAutograder() *cobra.Command {
	c := &cobra.Command{
		Use:   "autograder part1|part2|…",
		Short: "Create an autograder for Gradescope",
		Long: `Write the zip that Gradescope needs as the autograder for a programming
assignment. The zip contains the solutions, so do not give it to students. Its
setup.sh installs Go if it is missing, builds raftlab, and checks the published
solution. After that, grading needs no network.`,
		Example:   `  raftlab autograder part2 --out autograder.zip`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: labs.Parts(),
	}
	out := c.Flags().StringP("out", "o", "autograder.zip", "the `FILE` to write")
	seedsFile := c.Flags().String("seeds", "", "use the seeds (whole numbers) in this `FILE` instead of the published seeds")
	c.RunE = func(c *cobra.Command, args []string) error {
		lab, err := labs.Load(args[0])
		if err != nil {
			return err
		}
		var seeds []uint64
		if *seedsFile != "" {
			if seeds, err = readSeeds(*seedsFile); err != nil {
				return err
			}
		}
		root, err := bugs.Root(".")
		if err != nil {
			return err
		}
		names, err := sourceNames(os.DirFS(root))
		if err != nil {
			return err
		}
		data, err := platform.Autograder(lab, os.DirFS(root), names, seeds)
		if err != nil {
			return err
		}
		if err := os.WriteFile(*out, data, 0o600); err != nil {
			return err
		}
		fmt.Fprintf(c.OutOrStdout(), "wrote %s; upload it as the autograder for an assignment worth %d points\n", *out, lab.Points())
		return nil
	}
	return c
}

// sourceNames returns the paths of the files in a clone from which raftlab is built. It leaves out
// top-level files and folders that are not part of raftkv, such as the submissions and marks that a
// teacher keeps there.
func sourceNames(clone fs.FS) (names []string, err error) {
	err = fs.WalkDir(clone, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		_, unknown := fs.Stat(raftkv.Sources, name)
		switch {
		case e.IsDir() && unknown != nil && path.Dir(name) == ".":
			return fs.SkipDir
		case e.Type().IsRegular() && (unknown == nil || path.Dir(name) != "."):
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

// shortCommit matches the end of OWNER/NAME@VERSION if git could have abbreviated a commit to VERSION.
var shortCommit = regexp.MustCompile(`@([0-9a-fA-F]{4,39})$`)

func newStarter() *cobra.Command {
	c := &cobra.Command{
		Use:   "starter part1|part2|… --out DIR --from OWNER/NAME[@VERSION]",
		Short: "Create a template repository whose workflow grades each push",
		Long: `Write a part with holes, and a GitHub workflow that grades each push. A run's
summary shows the points, and the run is green if all checks pass. The folder
does not contain the part's solution. The workflow takes raftlab from the public
repository given in --from, such as your fork. Students who reuse their own code
run raftlab skeleton --from and copy the part's folder into their repository.
docs/teaching.md says how to collect the work.`,
		Example:   `  raftlab starter part2 --out lab2 --from OWNER/raftkv`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: labs.Parts(),
	}
	out := c.Flags().StringP("out", "o", "starter", "the `DIR` to write to; it must be new or empty")
	from := c.Flags().String("from", "", "a raftkv `REPO` on GitHub, such as your fork: OWNER/NAME or OWNER/NAME@VERSION")
	c.RunE = func(c *cobra.Command, args []string) error {
		lab, err := labs.Load(args[0])
		if err != nil {
			return err
		}
		if err := platform.Starter(lab, *out, *from); err != nil {
			return err
		}
		fmt.Fprintf(c.OutOrStdout(), "wrote %s; push it to GitHub, and make it a template repository in its settings\n", *out)
		if m := shortCommit.FindStringSubmatch(*from); m != nil {
			fmt.Fprintf(c.ErrOrStderr(), "warning: %s looks like an abbreviated commit hash, which GitHub's checkout cannot resolve. Unless it is a tag or a branch, "+
				"put all 40 digits into .github/workflows/marks.yml; git rev-parse %[1]s prints them\n", m[1])
		}
		return nil
	}
	return c
}
