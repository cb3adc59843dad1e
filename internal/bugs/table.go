package bugs

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"
)

// List returns the bugs as a table for a terminal.
func List(bugs []Bug) string {
	return columns(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "BUG\tAREA\tFOUND BY\tWHAT THE CODE DOES WRONG")
		for _, b := range bugs {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", b.Name, b.Area, b.Layer(), b.Title)
		}
	})
}

// Table returns the results as a table for a terminal.
func Table(results []Result) string {
	return columns(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "BUG\tPROPERTY\tFOUND BY\tSEEDS\tTIME\tVERDICT")
		for _, r := range results {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", r.Bug.Name, r.Bug.Property, r.Bug.Layer(), r.seeds(), r.Time.Round(100*time.Millisecond), r.Verdict())
		}
	})
}

func columns(fill func(*tabwriter.Writer)) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fill(w)
	w.Flush() // a strings.Builder never fails
	return b.String()
}

func (r Result) seeds() string {
	if r.Seeds == 0 {
		return "-"
	}
	return fmt.Sprint(r.Seeds)
}

// Verdict returns the result in one word.
func (r Result) Verdict() string {
	switch {
	case !r.Caught:
		return "FAILED"
	case r.Bug.Harmless:
		return "harmless"
	}
	return "caught"
}
