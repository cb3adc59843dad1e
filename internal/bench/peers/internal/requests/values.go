package requests

import "strings"

// document turns letters and digits into a JSON object of the same length, with a field for every 20 bytes.
// It returns a text that is too short for one field unchanged.
func document(letters string) string {
	const fieldBytes, nameBytes = 20, 5
	if len(letters) < fieldBytes {
		return letters
	}
	b := []byte(letters)
	for at := 0; at+fieldBytes <= len(b); at += fieldBytes {
		opening := `","`
		if at == 0 {
			opening = `{"`
		}
		copy(b[at:], opening)
		copy(b[at+len(opening)+nameBytes:], `":"`)
	}
	copy(b[len(b)-2:], `"}`)
	return string(b)
}

// escaped returns a value of a Load as it stands inside a JSON string. Only its quotes need an escape.
func escaped(value string) string { return strings.ReplaceAll(value, `"`, `\"`) }
