package book

import (
	"html"
	"strings"
)

// copyAttribute returns the HTML attribute that tells site.js what the copy button of a code block
// copies. Without the attribute, the button copies the whole block. An empty attribute means that
// the block gets no button, because it shows output or a drawing.
func copyAttribute(language, text string) string {
	if typed := commands(text); typed != "" || language == "text" {
		return ` data-copy="` + html.EscapeString(typed) + `"`
	}
	return ""
}

// commands returns what the user has typed in the transcript of a shell, without prompts and
// output. It returns "" if no line has the prompt "$ ".
func commands(transcript string) string {
	var typed []string
	inCommand := false // whether the previous line belongs to a typed command
	for line := range strings.SplitSeq(transcript, "\n") {
		switch {
		case strings.HasPrefix(line, "$ "), inCommand && strings.HasPrefix(line, "> "):
			typed, inCommand = append(typed, line[2:]), true
		case inCommand && strings.HasSuffix(typed[len(typed)-1], `\`):
			typed = append(typed, line)
		default:
			inCommand = false
		}
	}
	return strings.Join(typed, "\n")
}
