//go:build unix

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// pageStep is a command in a page, with its output.
type pageStep struct {
	command string // may have several lines
	output  []string
}

// chapter is a section of a page.
type chapter struct {
	heading string
	steps   []pageStep
}

// commandsOf returns the commands of a page in their order. The first line of a command begins
// with "$ ", the others with "> ". Its output follows.
func commandsOf(t *testing.T, page string) []chapter {
	text, err := os.ReadFile("../../docs/" + page)
	require.NoError(t, err)
	return commandsIn(t, string(text))
}

func commandsIn(t *testing.T, text string) (chapters []chapter) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			chapters = append(chapters, chapter{heading: heading})
		}
		text, ok := strings.CutPrefix(line, "    ")
		if !ok {
			continue
		}
		now := &chapters[len(chapters)-1]
		if command, ok := strings.CutPrefix(text, "$ "); ok {
			now.steps = append(now.steps, pageStep{command: command})
			continue
		}
		require.NotEmpty(t, now.steps, line)
		last := &now.steps[len(now.steps)-1]
		if more, ok := strings.CutPrefix(text, "> "); ok && len(last.output) == 0 {
			last.command += "\n" + more
			continue
		}
		last.output = append(last.output, text)
	}
	return chapters
}

// Each alert names a section of the runbook. The table at the top of the runbook names the same
// section.
func TestAlertsLeadToTheRunbook(t *testing.T) {
	rules, err := os.ReadFile("../../docs/deploy/prometheus-alerts.yml")
	require.NoError(t, err)
	page, err := os.ReadFile("../../docs/runbook.md")
	require.NoError(t, err)
	anchors := map[string]bool{}
	for _, c := range commandsOf(t, "runbook.md") {
		anchors[strings.ToLower(strings.ReplaceAll(c.heading, " ", "-"))] = true
	}
	alerts := regexp.MustCompile(`(?s)- alert: (\w+)\n.*?(?:\n\n|$)`).FindAllStringSubmatch(string(rules), -1)
	require.Equal(t, strings.Count(string(rules), "alert:"), len(alerts))
	for _, alert := range alerts {
		runbook := regexp.MustCompile(`\n +runbook: "docs/runbook\.md#(.*)"\n`).FindStringSubmatch(alert[0])
		require.NotNil(t, runbook, "%s does not say what to do", alert[1])
		require.True(t, anchors[runbook[1]], "%s: docs/runbook.md has no section %s", alert[1], runbook[1])
		require.Regexp(t, `(?m)^\|.*`+"`"+alert[1]+"`"+`.*\(#`+runbook[1]+`\) \|$`, string(page))
	}
}
