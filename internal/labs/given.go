package labs

import (
	"fmt"
	"path"
)

// Given returns l.Files as the skeleton has them, with their holes.
func (l Lab) Given() (map[string][]byte, error) {
	m, _, err := l.skeleton(nil)
	if err != nil {
		return nil, fmt.Errorf("the skeleton of %s: %w", l.Part, err)
	}
	files := map[string][]byte{}
	for _, name := range l.Files {
		files[name] = m[path.Join(l.Dir, name)]
	}
	return files, nil
}
