package requests

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDocumentsAreJSONAndSurviveARequest(t *testing.T) {
	for size := 20; size <= 120; size++ {
		value := document(strings.Repeat("x", size))
		require.Len(t, value, size)
		require.True(t, json.Valid([]byte(value)), value)
		var arrived string
		require.NoError(t, json.Unmarshal([]byte(`"`+escaped(value)+`"`), &arrived))
		require.Equal(t, value, arrived)
	}
}
