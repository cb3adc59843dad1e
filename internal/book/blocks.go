package book

import (
	"html"
	"strings"
)

// copyAttribute tells site.js what the button of a block copies. Without the attribute it copies the
// whole block. If the attribute is empty, the block has no button: it shows output or a drawing.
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
	inCommand := false // the line before was typed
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
