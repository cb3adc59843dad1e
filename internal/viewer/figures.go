package viewer

import (
	"path/filepath"
	"strings"

	"raftkv/internal/userfile"
)

// figures returns the explorer link of each figure that shows a run. The key is the figure's path in
// the repository.
func (v Viewer) figures() (map[string]string, error) {
	text, err := userfile.ReadText(filepath.Join(v.Root, "docs", "figures", "runs.txt"))
	links := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 2 && words[0] != "#" {
			links["docs/figures/"+words[0]+".svg"] = words[1]
		}
	}
	return links, err
}
