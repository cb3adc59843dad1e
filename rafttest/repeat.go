package rafttest

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
)

// This file writes the command that repeats a failed test.

// mostTries is how often the command runs a test whose Raft depends on chance, unless the test fails earlier.
const mostTries = 100

// repeat returns the command that repeats the cluster's test with its seed.
func (c *Cluster) repeat() string {
	command := fmt.Sprintf("go test %s%s-run '%s' -rafttest.seed=%d", buildTags(), testedPackage(), runPattern(c.t.Name()), c.seed)
	if c.chance {
		command += fmt.Sprintf(" -count=%d -failfast", mostTries)
	}
	return command
}

// runPattern returns the value of -run that selects a test. That flag takes one pattern for each level of subtests.
// The levels that EachSeed has added match any name, because -rafttest.seed chooses the seed.
func runPattern(name string) string {
	const anySeed = "^" + seedName
	var levels []string
	for level := range strings.SplitSeq(name, "/") {
		if strings.HasPrefix(level, seedName) {
			levels = append(levels, anySeed)
		} else {
			levels = append(levels, levelPattern(level))
		}
	}
	for len(levels) > 1 && levels[len(levels)-1] == anySeed {
		levels = levels[:len(levels)-1]
	}
	return strings.Join(levels, "/")
}

// levelPattern returns a pattern for one level of a test's name that can stand between a shell's single quotes.
// It escapes the name only if it must, so that a name such as "v1.2" stays easy to read.
func levelPattern(level string) string {
	pattern := "^" + level + "$"
	// At a "|", go test would split the whole value of -run.
	if matches, err := regexp.MatchString(pattern, level); err != nil || !matches || strings.Contains(level, "|") {
		pattern = "^" + regexp.QuoteMeta(level) + "$"
	}
	return strings.ReplaceAll(pattern, "'", ".") // each shell has its own way to escape a quote
}

// buildTags returns the flag -tags with which the test was built, followed by a space, or "" if it had none.
func buildTags() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "-tags" {
				return "-tags=" + setting.Value + " "
			}
		}
	}
	return ""
}

// testedPackage returns the import path of the package under test, followed by a space, or "" if it is unknown.
// Unlike a relative path, it works in every folder of the module.
func testedPackage() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		if path, isTest := strings.CutSuffix(info.Path, ".test"); isTest && path != "command-line-arguments" {
			return path + " "
		}
	}
	return ""
}
