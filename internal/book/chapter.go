package book

import (
	"fmt"
	"io/fs"
	"strings"
)

// Chapter returns the address in the site of the chapter with a number such as "3" or "7b".
func Chapter(repository fs.FS, number string) (address string, err error) {
	const folder = "docs/chapters"
	pages, err := fs.ReadDir(repository, folder)
	if err != nil {
		return "", err
	}
	for _, page := range pages {
		name, isPage := strings.CutSuffix(page.Name(), ".md")
		if prefix, _, _ := strings.Cut(name, "-"); isPage && (prefix == number || prefix == "0"+number) {
			return folder + "/" + name + ".html", nil
		}
	}
	return "", fmt.Errorf("the book has no chapter %q; raftlab explore opens its table of contents", number)
}
