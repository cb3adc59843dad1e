package book

import (
	"encoding/json"
	"html"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func small(t *testing.T) *Book {
	t.Helper()
	repository := fstest.MapFS{}
	for name, text := range map[string]string{
		"README.md":      "# Top\n[all](docs) [gone](engines/README.md) [folder](raft) [run](.ci/run)",
		"docs/README.md": "# All\n## Learn\n[1](chapters/01.md)\n## Use\n[cli](cli.md)",
		"docs/cli.md":    "# Commands\n## Get `x_y`, now\nA\n**needle**.\n\n|a|b|\n|-|-|\n|c|d|\n\n```diff\n-hay\n```\n## Again\n## Again",
		"docs/chapters/01.md": strings.Join([]string{
			"# 1. One",
			"![Blind](../figures/a.svg)", "*Seen, with `code`.*", "![Only <this>](../figures/b.svg)",
			"`raft/a.go#B.Step` `raft/a.go#Step` `raft/a.go#term` `mine/a.go` [`raft/a.go`](../cli.md)",
			"`raftlab explore 'lesson=7&at=3'` `raftlab explore 'replay=1'`",
			"<!-- code raft/a.go#A -->\n```go\ntype A struct{ term int } // <b>\n```",
			"<details><summary>Answer</summary>", "It is *so*.", "</details>", "**Next:** [Two](02.md)",
		}, "\n\n"),
		"docs/chapters/02.md": "# 2. Two",
		"docs/figures/a.svg":  "<svg/>", "docs/figures/b.svg": "<svg/>", ".ci/run": "true\n",
		"raft/a.go": "package raft\ntype A struct{ term int }\nfunc (A) Step() {}\nfunc (*B[T]) Step() { var term int }\n",
	} {
		repository[name] = &fstest.MapFile{Data: []byte(text)}
	}
	b, err := New(repository, Options{Runs: map[string]string{"docs/figures/a.svg": "part=part1&do=1:a;2:b"}})
	require.NoError(t, err)
	return b
}

func fileOf(t *testing.T, b *Book, address string) string {
	t.Helper()
	data, err := b.File(address)
	require.NoError(t, err)
	return string(data)
}

func TestFilesHasWhatFileReturns(t *testing.T) {
	b := small(t)
	all, err := b.Files()
	require.NoError(t, err)
	for _, address := range []string{"index.html", "docs/cli.html", "raft/a.go.html", "docs/figures/a.svg", "site.css", "search.json"} {
		require.Equal(t, fileOf(t, b, address), string(all[address]), address)
	}
	_, err = b.File("raft/b.go.html")
	require.ErrorIs(t, err, fs.ErrNotExist)
}

func TestPagesOfASmallBook(t *testing.T) {
	b := small(t)
	for page, all := range map[string][]string{
		"docs/chapters/01.html": {
			`<figcaption>Seen, with <code>code</code>. <a class="play" href="../../explore/index.html#part=part1&amp;do=1:a;2:b">`,
			`<figure><img src="../../docs/figures/a.svg" alt="Blind">`,
			`<figure><img src="../../docs/figures/b.svg" alt="A picture, which its caption describes."><figcaption>Only `,
			`<a href="../../raft/a.go.html#L4"><code>raft/a.go#B.Step</code></a>`,
			`<a href="../../raft/a.go.html#L3"><code>raft/a.go#Step</code></a>`,
			`<a href="../../raft/a.go.html#L2"><code>raft/a.go#term</code></a> <code>mine/a.go</code> <a href="../../docs/cli.html"><code>raft/a.go</code></a>`,
			`href="../../explore/index.html#lesson=7&amp;at=3">▶ Play it</a> <code>raftlab explore 'replay=1'</code></p>`,
			`<p><a href="../../raft/a.go.html#L2">raft/a.go#A</a></p><pre tabindex="0"><code><span class="keyword">type</span>`,
			`<span class="comment">// &lt;b&gt;</span>`,
			"<details><summary>Answer</summary>\n<p>It is <em>so</em>.</p>",
			`rel="next" href="../../docs/chapters/02.html"`,
		},
		"docs/chapters/02.html": {`rel="prev" href="../../docs/chapters/01.html"`},
		"docs/cli.html":         {`<h2 id="get-x_y-now">`, `<h2 id="again-1">`, "<h2>Use</h2>", `aria-current="page">Commands`},
		"readme.html":           {`<a href="docs/index.html">all</a> <a>gone</a> <a href="raft/index.html">folder</a> <a href="dot-ci/run.html">`},
		"raft/index.html":       {`href="../raft/a.go.html"`},
		"raft/a.go.html":        {`<span id="L3"><span class="keyword">func</span>`},
	} {
		for _, want := range all {
			require.Contains(t, fileOf(t, b, page), want)
		}
	}
	require.NotContains(t, fileOf(t, b, "docs/chapters/02.html"), `rel="next"`, "the book ends here")
	require.NotContains(t, fileOf(t, b, "docs/chapters/01.html"), "Next:")
	require.Equal(t, []string{"engines/README.md"}, b.Missing)
}

func TestSearchHasEachSection(t *testing.T) {
	var entries []searchEntry
	require.NoError(t, json.Unmarshal([]byte(fileOf(t, small(t), "search.json")), &entries))
	require.Contains(t, entries, searchEntry{
		Page: "Commands", Title: "Get x_y, now", Address: "docs/cli.html#get-x_y-now", Kind: "manual",
		Text: "A needle.\na · b\nc · d", Code: "-hay", Terms: []string{"needle"},
	})
	var kinds []string
	for _, e := range entries {
		kinds = append(kinds, e.Kind)
	}
	require.Equal(t, strings.Fields("chapter chapter manual manual manual manual manual other other other"), kinds)
}

func TestFirstPageLinksOnlyToWhatThereIs(t *testing.T) {
	front := fileOf(t, small(t), "index.html")
	require.Contains(t, front, `<a class="start" href="docs/chapters/01.html">Start reading</a>`)
	require.Contains(t, front, `<a href="docs/chapters/02.html"><span>2</span> Two</a>`)
	require.Contains(t, front, `href="readme.html">Run the store`)
	for _, absent := range []string{`href=""`, "the code</a>", ">Code</a>", "<figure"} {
		require.NotContains(t, front, absent)
	}

	options := Options{Repository: "https://example.com/a/b", Election: []byte("[]"), ElectionLink: "part=part1&do=3:crash+1"}
	b, err := New(fstest.MapFS{"README.md": {}, "docs/README.md": {}}, options)
	require.NoError(t, err)
	front = html.UnescapeString(fileOf(t, b, "index.html"))
	require.Contains(t, front, `<a href="https://example.com/a/b">Get the code</a>`)
	require.Contains(t, front, `href="explore/index.html#part=part1&do=3:crash+1"`)
	require.NotContains(t, front, "Start reading", "there is no chapter")
	require.Contains(t, fileOf(t, b, "readme.html"), `href="https://example.com/a/b">Code</a>`)
	require.Equal(t, "[]", fileOf(t, b, "election.json"))
}

func TestPagesLinkToTheNotices(t *testing.T) {
	repository := fstest.MapFS{"README.md": {Data: []byte("[a](docs/a.md)")}, "docs/README.md": {}, "docs/a.md": {}}
	b, err := New(repository, Options{Notices: []byte("licences")})
	require.NoError(t, err)
	require.Equal(t, "licences", fileOf(t, b, "NOTICES.txt"))
	require.Contains(t, fileOf(t, b, "index.html"), `<a href="NOTICES.txt">`)
	require.Contains(t, fileOf(t, b, "docs/a.html"), `<a href="../NOTICES.txt">`)

	b, err = New(repository, Options{})
	require.NoError(t, err)
	require.NotContains(t, fileOf(t, b, "index.html"), "NOTICES.txt")
}

func TestFirstPageLeadsFromAPostToItsPart(t *testing.T) {
	b, err := New(fstest.MapFS{
		"README.md": {}, "docs/README.md": {},
		"part1-a/README.md": {Data: []byte("# Part 1: votes\n## Beside the post\n")},
		"part6-b/README.md": {Data: []byte("# Part 6: snapshots\n")},
	}, Options{})
	require.NoError(t, err)
	front := fileOf(t, b, "index.html")
	require.Contains(t, front, `<a href="part1-a/index.html#beside-the-post"><span>1</span> Votes</a>`)
	require.NotContains(t, front, "<span>6</span>", "part 6 has no post")
	require.Contains(t, fileOf(t, b, "readme.html"), `<li><a href="part6-b/index.html">Part 6: snapshots</a>`)
}

// While a file has unsaved changes, Emacs keeps a link beside it that leads nowhere.
func TestAnEditorsLockIsLeftOut(t *testing.T) {
	b, err := New(fstest.MapFS{
		"README.md":      {Data: []byte("# Top\n[folder](raft)")},
		"docs/README.md": {Data: []byte("# All")},
		"raft/a.go":      {Data: []byte("package raft\n")},
		"raft/.#a.go":    {Data: []byte("reader@laptop.4242:1"), Mode: fs.ModeSymlink},
	}, Options{})
	require.NoError(t, err)
	require.Contains(t, fileOf(t, b, "raft/index.html"), "<code>a.go</code>")
	require.NotContains(t, fileOf(t, b, "raft/index.html"), "#a.go")
	require.Empty(t, b.Missing)
}
