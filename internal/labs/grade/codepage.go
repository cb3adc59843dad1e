package grade

// Windows writes the names in a zip in the system's code page, and the zip does not say which that is. In Big5, Shift JIS
// and GBK a character takes two bytes, and the second can look like "~" or "\", which have a meaning in a path.

import (
	"strings"
	"unicode/utf8"
)

// canBeSecondByte reports whether name[i] can be the second byte of a character in such a code page.
func canBeSecondByte(name string, i int) bool {
	return i > 0 && name[i-1] >= utf8.RuneSelf && !utf8.ValidString(name)
}

// withoutFalseBackslashes replaces each backslash that is half of a character with "_". If a path has no slash, its
// backslashes stay, because some programs use them to separate folders.
func withoutFalseBackslashes(name string) string {
	if !strings.Contains(name, "/") || utf8.ValidString(name) {
		return name
	}
	plain := []byte(name)
	for i, b := range plain {
		if b == '\\' && canBeSecondByte(name, i) {
			plain[i] = '_'
		}
	}
	return string(plain)
}
