package main

// This file keeps the flags of release 88035eb working, although the help does not show them. Each
// flag wraps the current command, which runs unchanged if the flag is not used.

import (
	"bytes"
	"fmt"
	"html/template"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/internal/bugs"
	"raftkv/internal/labs"
	"raftkv/internal/trace"
	"raftkv/internal/userfile"
)

func addDeprecated(root *cobra.Command) {
	for _, c := range []*cobra.Command{newDays(), newSearch(), newMutants()} {
		c.Hidden = true
		root.AddCommand(c)
	}
	for path, add := range map[string]func(*cobra.Command){
		"check": oldCheckFlags, "replay": oldReplayFlags, "play": oldPlayFlags, "skeleton": oldSkeletonFlags,
		"zoo list": oldZooFlags("text", "markdown", "json"), "zoo show": oldZooFlags("text", "json"), "zoo run": oldZooFlags("text", "json"),
	} {
		c, _, err := root.Find(strings.Fields(path))
		if err != nil {
			panic(err)
		}
		add(c)
	}
}

func hide(c *cobra.Command, flags ...string) {
	for _, name := range flags {
		c.Flags().Lookup(name).Hidden = true
	}
}

// valueOf returns the value of a flag, as the user would type it.
func valueOf(c *cobra.Command, flag string) string { return c.Flags().Lookup(flag).Value.String() }

func formatOf(c *cobra.Command) string { return valueOf(c, "write-out") }

func oneOf(value string, allowed ...string) error {
	if !slices.Contains(allowed, value) {
		return fmt.Errorf("unknown value %q; use %s", value, strings.Join(allowed, " or "))
	}
	return nil
}

// oldPlayFlags adds --color to raftlab play. The flag's value is validated but has no effect, because
// the output has no colours.
func oldPlayFlags(c *cobra.Command) {
	color := c.Flags().String("color", "auto", "auto, always or never; it has no effect")
	hide(c, "color")
	current := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := oneOf(*color, "auto", "always", "never"); err != nil {
			return fmt.Errorf("--color: %w", err)
		}
		return current(c, args)
	}
}

func oldSkeletonFlags(c *cobra.Command) {
	verify := c.Flags().Bool("verify", false, "write nothing, and check the skeletons and the solutions")
	hide(c, "verify")
	current := c.RunE
	c.RunE = func(c *cobra.Command, parts []string) error {
		if !*verify {
			return current(c, parts)
		}
		if len(parts) == 0 {
			parts = labs.Parts()
		}
		for _, part := range parts {
			lab, err := labs.Load(part)
			if err != nil {
				return err
			}
			if err := lab.Verify(c.Context()); err != nil {
				return fmt.Errorf("%s: %w", part, err)
			}
			fmt.Fprintf(c.OutOrStdout(), "%s: the skeleton compiles and fails, the solution passes, and none of it is left\n", part)
		}
		return nil
	}
}

func oldZooFlags(formats ...string) func(*cobra.Command) {
	return func(c *cobra.Command) {
		format := c.Flags().StringP("write-out", "w", "text", strings.Join(formats, " or "))
		hide(c, "write-out")
		current := c.RunE
		c.RunE = func(c *cobra.Command, names []string) error {
			if err := oneOf(*format, formats...); err != nil {
				return fmt.Errorf("--write-out: %w", err)
			}
			if *format == "text" || c.Name() == "run" { // zoo run handles the format itself, by calling printZooResults
				return current(c, names)
			}
			_, chosen, err := zooBugs(names)
			if err != nil {
				return err
			}
			if *format == "markdown" {
				fmt.Fprint(c.OutOrStdout(), bugs.Markdown(chosen))
			} else {
				printZooBugs(c.OutOrStdout(), chosen)
			}
			return nil
		}
	}
}

func printZooBugs(w io.Writer, chosen []bugs.Bug) {
	for _, b := range chosen {
		var probes []string
		for _, p := range b.Probes {
			probes = append(probes, p.Command())
		}
		fmt.Fprintln(w, mustJSON(struct {
			Name, Title, Area, Property string
			Harmless                    bool `json:",omitempty"`
			Layer, Page, Change         string
			Probes                      []string
		}{b.Name, b.Title, b.Area, b.Property, b.Harmless, b.Layer(), b.Page(), b.Diff, probes}))
	}
}

func printZooResults(w io.Writer, results []bugs.Result) (err error) {
	for _, r := range results {
		fmt.Fprintln(w, mustJSON(struct {
			Name, Property, Layer, Verdict string
			Seeds                          uint64 `json:",omitempty"`
			Shown                          string
			Problem                        string `json:",omitempty"`
			Seconds                        float64
		}{r.Bug.Name, r.Bug.Property, r.Bug.Layer(), r.Verdict(), r.Seeds, r.Shown, r.Problem, r.Time.Seconds()}))
		if !r.Caught {
			err = errEscaped
		}
	}
	return err
}

func oldReplayFlags(c *cobra.Command) {
	file := c.Flags().String("trace", "", "show this `FILE`, written by -w json")
	page := c.Flags().String("html", "", "write the steps to this `FILE` as HTML")
	hide(c, "trace", "html")
	for _, other := range []string{"seed", "decisions", "profile"} {
		c.MarkFlagsMutuallyExclusive("trace", other)
	}
	current := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		show := func() error { return current(c, args) }
		if *file != "" {
			show = func() error { return showTrace(c, *file) }
		}
		if *page == "" {
			return show()
		}
		var steps strings.Builder
		out := c.OutOrStdout()
		c.SetOut(&steps)
		err := show()
		c.SetOut(out)
		if steps.Len() == 0 {
			return err
		}
		if err := writePage(*page, "raftlab replay", steps.String()); err != nil {
			return err
		}
		fmt.Fprintf(out, "wrote %s\n", *page)
		return err
	}
}

// showTrace prints a trace file as replay prints a run.
func showTrace(c *cobra.Command, name string) (verdict error) {
	if err := oneOf(formatOf(c), "text", "json"); err != nil {
		return fmt.Errorf("--write-out: %w", err)
	}
	form := trace.NewColumns().Line
	if formatOf(c) == "json" {
		form = jsonLine
	}
	text, err := userfile.ReadText(name)
	if err != nil {
		return err
	}
	var lines []string
	for line, err := range trace.Read(bytes.NewReader(text)) {
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if _, isRun := line.(trace.Run); !isRun && lines == nil {
			break
		}
		lines = append(lines, form(line)...)
		if v, ok := line.(trace.Verdict); ok && v.Failure != "" {
			verdict = errFound
		}
	}
	if lines == nil {
		return fmt.Errorf("%s is not a trace; raftlab replay -w json writes one", name)
	}
	if tail, err := c.Flags().GetInt("tail"); err == nil && tail > 0 {
		lines = lines[max(0, len(lines)-tail):]
	}
	fmt.Fprintln(c.OutOrStdout(), strings.Join(lines, "\n"))
	return verdict
}

// writePage writes texts to an HTML file that needs no other file.
func writePage(name, title string, texts ...string) error {
	page := fmt.Sprintf("<!DOCTYPE html>\n<meta charset=\"utf-8\">\n<title>%s</title>\n", template.HTMLEscapeString(title))
	for _, text := range texts {
		page += "<pre>" + template.HTMLEscapeString(text) + "</pre>\n<hr>\n"
	}
	return os.WriteFile(name, []byte(page), 0o644)
}
