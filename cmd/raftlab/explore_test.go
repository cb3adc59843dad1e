package main

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/viewer"
)

func TestALinkOpensAChapter(t *testing.T) {
	v := viewer.Viewer{Root: "../..", Book: true}
	for link, want := range map[string]string{
		"chapter=0":  "/docs/chapters/00-before-you-begin.html",
		"chapter=1":  "/docs/chapters/01-a-world-you-control.html",
		"chapter=7":  "/docs/chapters/07-exactly-once.html",
		"chapter=7b": "/docs/chapters/07b-add-a-command.html",
		"chapter=10": "/docs/chapters/10-membership.html",
		"part=part1": "/explore/#part=part1",
	} {
		got, err := firstPage(t.Context(), v, link)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, link := range []string{"chapter=13", "chapter=", "chapter=3&part=part2"} {
		_, err := firstPage(t.Context(), v, link)
		require.Error(t, err, link)
	}
}

func TestOnlyTheDefaultPortFallsBack(t *testing.T) {
	book, err := pagePort{}.listen()
	require.NoError(t, err)
	defer book.Close()
	taken := book.Addr().(*net.TCPAddr).Port
	second, err := pagePort{number: taken}.listen()
	require.NoError(t, err)
	require.NoError(t, second.Close())
	_, err = pagePort{number: taken, chosen: true}.listen()
	require.Error(t, err)
}
