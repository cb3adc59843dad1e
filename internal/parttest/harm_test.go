package parttest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHarmKeepsItsPartsApart(t *testing.T) {
	require.Equal(t, Verdict{
		Harm: true, Unfinished: true, Rule: "Durability: save first", Got: "server 2 replies", Want: "it waits",
		Problem: "Durability: save first\n\tgot:  server 2 replies\n\twant: it waits",
	}, NewHarm("Durability: save first", "replies", "it waits").Of("server 2"))
}
