package kvservice

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheMediaTypeDecidesWhatIsJSON(t *testing.T) {
	for contentType, want := range map[string]bool{
		"application/json":                true,
		"Application/JSON; charset=utf-8": true,
		"application/json; utf-8":         true,
		"":                                false,
		"application/json utf-8":          false,
		"text/plain; application/json":    false,
		"application/json, text/plain":    false,
		"application/json;, text/plain":   false,
		"application/json; a, text/plain": false,
	} {
		assert.Equal(t, want, isJSON(contentType), contentType)
	}
}
