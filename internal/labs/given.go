package labs

import (
	"fmt"
	"path"
)

// Given returns the files that a student can change (l.Files) as they are handed out in the skeleton, that
// is, without the bodies of the functions that the student must write.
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
