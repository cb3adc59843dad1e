package pages

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Example|Fuzz)\w*)\(`)
	needsTag     = regexp.MustCompile(`^//go:build (long|browser)\b`)
)

// HasTest returns an error if go test -run with this pattern and these build tags would run no test in
// the folders. The go command itself reports success in that case. HasTest does not look at subtests.
func HasTest(repository fs.FS, folders []string, pattern string, tags []string) error {
	top, _, _ := strings.Cut(pattern, "/")
	wanted, err := regexp.Compile(top)
	if err != nil {
		return err
	}
	for _, folder := range folders {
		files, err := fs.Glob(repository, path.Join(folder, "*_test.go"))
		if err != nil {
			return err
		}
		for _, file := range files {
			code, err := fs.ReadFile(repository, file)
			if err != nil {
				return err
			}
			if tag := needsTag.FindSubmatch(code); tag != nil && !slices.Contains(tags, string(tag[1])) {
				continue
			}
			if slices.ContainsFunc(testFunction.FindAllSubmatch(code, -1), func(m [][]byte) bool { return wanted.Match(m[1]) }) {
				return nil
			}
		}
	}
	return fmt.Errorf("no test in %v matches %s with the build tags %v", folders, top, tags)
}
