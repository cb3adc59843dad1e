// Package promise keeps the lists of what users' programs rely on: commands, flags, routes
// and metrics. The lists are in internal/promised. Only tests use this package.
package promise

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
)

var add = flag.Bool("promise", false, "rewrite the lists in internal/promised")

// Keep compares the promised list in a file with the parameter today, which is the same list for the
// current code, and fails the test if they differ. With the flag -promise, it rewrites the file.
func Keep(t *testing.T, file string, today []string) {
	t.Helper()
	today = slices.Compact(slices.Sorted(slices.Values(today)))
	if *add {
		if err := os.WriteFile(file, []byte(strings.Join(today, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	promised := read(t, file)
	for _, line := range promised {
		if _, found := slices.BinarySearch(today, line); !found {
			t.Errorf("%s promises this, but it is gone or has changed:\n\t%s%s", file, line, similar(today, line))
		}
	}
	slices.Sort(promised)
	unlisted := slices.DeleteFunc(today, func(line string) bool {
		_, found := slices.BinarySearch(promised, line)
		return found
	})
	if len(unlisted) > 0 {
		t.Errorf("%s lacks these lines. If users need them, run `make promise`; otherwise do not export them:\n\t%s",
			file, strings.Join(unlisted, "\n\t"))
	}
}

// read returns the lines of a list.
func read(t *testing.T, file string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil || len(text) == 0 {
		t.Fatalf("%s is missing or empty: %v", file, err)
	}
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

// similar returns, for the failure message, the lines of the current list that have the same name as
// the given line. The name is the text before the colon.
func similar(today []string, line string) (text string) {
	name, _, _ := strings.Cut(line, ": ")
	for _, other := range today {
		if strings.HasPrefix(other, name+": ") {
			text += "\ntoday:\n\t" + other
		}
	}
	return text
}
