//go:build long

package grade

import "testing"

func TestNoWrongBitOf7zOrXZIsMarked(t *testing.T) {
	for _, name := range []string{"lab.7z", "lab.tar.xz"} {
		t.Run(name, func(t *testing.T) { changeBits(t, sampleArchives(t)[name], 3) })
	}
}
