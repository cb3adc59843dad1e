package book

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyLongRowsAreStackedOnAPhone(t *testing.T) {
	const head = "| It adds | `\"Why\"` |\n|---|--:|\n"
	short := render(t, head+"| a | [b](https://example.org/"+strings.Repeat("x", phoneRow)+") |\n")
	require.Contains(t, short, `<div class="table" tabindex="0">`)

	long := render(t, head+"| a | |\n| c | "+strings.Repeat("word ", phoneRow/4)+"|\n")
	require.Contains(t, long, `<div class="table long" tabindex="0">`)
	require.Contains(t, long, `<td data-heading="It adds">c</td>`)
	require.Contains(t, long, `<td align="right" data-heading="&#34;Why&#34;">word`)
}
