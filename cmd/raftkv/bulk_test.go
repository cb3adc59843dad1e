package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/cmd/raftkv/internal/records"
	"raftkv/kvclient"
)

// numberedRecords returns an export of n keys that begin with "k/".
func numberedRecords(n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, `{"Key":"k/%05d","Value":"%d"}`+"\n", i, i)
	}
	return text.String()
}

func TestExportImportAndDeletePrefix(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	binary, many := `{"Key":"b","Value":"AP8=","Encoding":"base64"}`+"\n", numberedRecords(1001)
	require.NoError(t, os.WriteFile(s.path("bad"), []byte(many+"{\n"), 0o600))
	s.expect(
		step{args: "import " + s.path("bad"), code: 1, stderr: "nothing was imported: line 1002"},
		step{args: "scan --count", stdout: "0\n"},
		step{args: "import", stdin: many + "{\n", code: 5, stderr: "1000 keys imported: line 1002"},
		step{args: "import -", stdin: binary + many, stdout: "imported 2 keys; 1000 existed with the same value\n"},
		step{args: "get b --raw", stdout: "\x00\xff"},
		step{args: "export", stdout: binary + many},
		step{args: "export b -w json -o " + s.path("out"), stdout: `{"Exported":1}` + "\n"},
		step{args: "put b new", stdout: "OK\n"},
		step{args: "import " + s.path("out"), stdout: "imported 0 keys\n", code: 3, stderr: `"b" on line 1`},
		step{args: "get b", stdout: "new\n"},
		step{args: "import --overwrite " + s.path("out"), stdout: "imported 1 key\n"},
		step{args: "get b --raw", stdout: "\x00\xff"},
		step{args: "scan k/ --count", stdout: "1001\n"},
		step{args: "scan k/ --count --after k/00998 -w json", stdout: `{"Count":2}` + "\n"},
		step{args: "scan k/01 --keys-only", stdout: "k/01000\n"},
		step{args: "scan --count --keys-only", code: 1},
		step{args: "delete --prefix=", code: 1, stderr: "add --all"},
		step{args: "delete --all", code: 1},
		step{args: "delete b --prefix k/", code: 1},
		step{args: "delete --prefix k/ --if-version 1", code: 1},
		step{args: "delete --prefix k/", stdout: "deleted 1001 keys\n"},
		step{args: "scan --keys-only", stdout: "b\n"},
		step{args: "delete --prefix= --all -w json", stdout: `{"Deleted":1}` + "\n"},
	)
}

func TestRemainingLifetime(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(
		step{args: "import", stdin: `{"Key":"a","Value":"1","TTLMillis":3599000}` + "\n" + `{"Key":"b","Value":"2"}`, stdout: "imported 2 keys\n"},
		step{args: "scan", stdout: "a\t1\nb\t2\n"},
		step{args: "get b --with-ttl", stdout: "none\t2\n"},
		step{args: "export a --no-ttl", stdout: `{"Key":"a","Value":"1"}` + "\n"},
		step{args: "get a --with-ttl --consistency log", code: 1, stderr: "through the log"},
	)
	require.Regexp(t, `^5\dm[\d.]+s\t1\n$`, s.run("get", "a", "--with-ttl").stdout)
	require.Regexp(t, `^a\t5\dm[\d.]+s\t1\nb\tnone\t2\n$`, s.run("scan", "--with-ttl").stdout)
	require.Regexp(t, `^\{"Key":"a","Value":"1","TTLMillis":3\d{6}\}\n$`, s.run("export", "a").stdout)
	require.NotContains(t, s.run("get", "a", "-w", "json").stdout+s.run("scan", "-w", "json").stdout, "TTL")
}

func TestRemainingLifetimeOnALaterPage(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(
		step{args: "put a 1", stdout: "OK\n"},
		step{args: "put b 2 --ttl 90m", stdout: "OK\n"},
		step{args: "put c 3 --ttl 150m", stdout: "OK\n"},
	)
	const later = `b\t1h[\dm.]+s\t2\nc\t2h[\dm.]+s\t3\n$`
	require.Regexp(t, `^a\tnone\t1\n`+later, s.run("scan", "--with-ttl", "--all", "--limit", "1").stdout)

	_, rest, found := strings.Cut(s.run("scan", "--with-ttl", "--limit", "1").stderr, "continue with ")
	require.True(t, found)
	s.expect(step{args: "put b new", stdout: "OK\n"}, step{args: "delete c", stdout: "OK\n"})
	got := s.run(strings.Fields("scan --with-ttl " + rest)...)
	require.Regexp(t, "^"+later, got.stdout, "the lifetimes are those of the first page's state: %s", got.stderr)
}

func TestDeletePrefixOnAFullStore(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	newShell(t, startLimitedNode(t, "", limit).HTTPAddr()).expect(
		step{args: "import", stdin: numberedRecords(1001), stdout: "imported 1001 keys\n"},
		step{args: "put k/large -", stdin: strings.Repeat("x", limit), stdout: "OK\n"}, // the last page frees the room
		step{args: "put other v", code: api.ExitUnavailable, stderr: "memory is full"},
		step{args: "delete --prefix k/", stdout: "deleted 1002 keys\n"},
		step{args: "put other v", stdout: "OK\n"},
		step{args: "scan --keys-only", stdout: "other\n"},
	)
}

func TestImportIntoAStoreThatFillsUp(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	s := newShell(t, startLimitedNode(t, "", limit).HTTPAddr())
	s.expect(step{args: "put old -", stdin: strings.Repeat("x", limit-2000), stdout: "OK\n"})
	input := numberedRecords(260)    // a few more than the client sends in its first request
	const patiently = "--timeout=2m" // if the time ran out on a loaded machine, the batch would rightly be reported as unknown
	first := s.runWith(input, "import", patiently)
	require.Equal(t, api.ExitUnknown, first.code, first.stderr)
	require.NotContains(t, first.stderr, "nothing was done")
	blamed := regexp.MustCompile(`line \d+: `).FindString(first.stderr)
	require.NotEmpty(t, blamed, first.stderr)
	s.expect(
		step{args: "import " + patiently, stdin: input, code: api.ExitUnavailable, stderr: blamed},
		step{args: "delete old", stdout: "OK\n"},
	)
	require.Zero(t, s.runWith(input, "import", patiently).code)
	s.expect(step{args: "export", stdout: input})
}

func TestRecordsAsProgramsSaveThem(t *testing.T) {
	t.Parallel()
	read := func(text string) ([]records.Put, error) {
		return records.NewReader(iotest.OneByteReader(strings.NewReader(text)), records.Choices{}, func(put kvclient.Write) error { return checkSize(put, defaultLimits) }, anyLength).Batch()
	}
	const a, b = `{"Key":"a","Value":"é"}`, `{"Key":"b","Value":"","TTLMillis":7}`
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(a + "\r\n\r\n" + b)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for _, text := range []string{
		a + "\n\n" + b, a + "\r\n \r\n" + b + "\r\n\x1a", a + "\r\r" + b + "\r", "\uFEFF" + a + "\n\n\uFEFF" + b, string(wide),
		a + "\r\r\n\r\r\n" + b, a + strings.Repeat(" ", 5000) + "\r\n\r\n" + b,
		`{"value":"\u00e9", "key":"a", "TTLMillis":null, "Version":3}` + "\n\n" + strings.Replace(b, "7", "7.0", 1),
	} {
		puts, err := read(text)
		require.NoError(t, err, "%q", text)
		require.Len(t, puts, 2)
		require.Equal(t, "é", puts[0].Value)
		require.Zero(t, puts[0].TTLMillis)
		require.Equal(t, "line 3", puts[1].Position(), "%q", text)
		require.EqualValues(t, api.MinTTLMillis, puts[1].TTLMillis)
	}
	for text, want := range map[string]string{
		`{"Key":"a"}`: "Value is missing", `{"Value":""}`: "Key is missing", `{"Key":"a","Value":1}`: "Value has the wrong type",
		`{"Key":"a","Value":"","TTL":5}`: `unknown field "TTL"`, `{"Key":"a","Value":"","TTLMillis":0}`: "TTLMillis 0",
		`{"Key":"a","Value":"!","Encoding":"base64"}`: "not base64", "{\"Key\":\"a\",\"Value\":\"\xe9\"}": "UTF-8",
		`{"Key":"a","key":"b","Value":""}`: "duplicate", "[" + a + "]": "JSON array", `{"Key":"a",`: "does not end",
		`{"Key":"` + strings.Repeat("k", 1025) + `","Value":""}`: "1025 bytes",
	} {
		_, err := read(a + "\n" + text)
		require.ErrorContains(t, err, "line 2: ", text)
		require.ErrorContains(t, err, want)
	}
}
