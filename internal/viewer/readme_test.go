package viewer

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each number in the section "Limits and figures" of README.md is also in docs/performance.md.
func TestReadmeFigures(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	require.NoError(t, err)
	measured, err := os.ReadFile("../../docs/performance.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(readme), "## Limits and figures")
	section, _, _ = strings.Cut(section, "\n## ")
	figure := regexp.MustCompile(`\d+(?:[,.]\d+)*(?: to [\d.]+ s)?`)
	headline := figure.FindAllString(section, -1)
	require.NotEmpty(t, headline)
	require.Subset(t, figure.FindAllString(string(measured), -1), headline)
}
