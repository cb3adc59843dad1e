package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/cmd/raftkv/internal/records"
	"raftkv/kvclient"
)

func TestEndlessEntryIsRefused(t *testing.T) {
	t.Parallel()
	address := startNode(t).HTTPAddr()
	for beginning, position := range map[string]string{
		`{"Key":"a","Value":""}` + "\n" + `{"Key":"b","Value":"`: "line 2",
		`{"kvs":[{"key":"YQ=="},{"key":"Yg==","value":"`:         "entry 2",
		`{"header":"`:                     "entry 1",
		`[{"key":"a","flags":0,"value":"`: "entry 1",
	} {
		read := 0
		endless := readerFunc(func(p []byte) (int, error) {
			if read += len(p); read > 32<<20 {
				return 0, io.ErrNoProgress
			}
			return copy(p, strings.Repeat("A", len(p))), nil
		})
		var stderr strings.Builder
		code := run(t.Context(), []string{"import", "--endpoints", address}, io.MultiReader(strings.NewReader(beginning), endless), io.Discard, &stderr)
		require.Equal(t, api.ExitRefused, code, stderr.String())
		require.Contains(t, stderr.String(), position+": it is longer than 8394752 bytes, and the limit for a value is 1048576 bytes")
	}
}

// The limit is for one entry, and not for the input.
func TestManyEntriesHaveNoLimit(t *testing.T) {
	t.Parallel()
	const entries = 900
	for _, input := range []string{
		strings.Repeat(`{"Key":"a","Value":""}`+"\n", entries) + strings.Repeat("\n", 100<<10),
		`{"kvs":[` + strings.Repeat(`{"key":"YQ=="},`, entries-1) + `{"key":"YQ=="}]}`,
		strings.Repeat(`[{"key":"a","flags":0,"value":""}]`, entries) + strings.Repeat("[]", 1000),
	} {
		text := strings.NewReader(input)
		longest := 0
		puts, err := records.NewReader(readerFunc(func(p []byte) (int, error) { return text.Read(p[:1]) }), records.Choices{EmptyValues: true},
			func(kvclient.Write) error { return nil },
			func(length int) error { longest = max(longest, length); return nil }).Batch()
		require.NoError(t, err)
		require.Len(t, puts, entries)
		require.Less(t, longest, 100)
	}
	require.NoError(t, checkLength(6*(defaultLimits.KeyBytes+defaultLimits.ValueBytes)+1000, defaultLimits), "every byte is escaped")
	require.NoError(t, checkLength(200<<20, api.Limits{KeyBytes: 1 << 30, ValueBytes: 1 << 30, BodyBytes: 1 << 30}))
}

func TestHugeFileIsNotTakenForASmallOne(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	for name, size := range map[string]int64{sessionName: maxSessionBytes + 1, "ca.crt": 17 << 20} {
		require.NoError(t, os.WriteFile(s.path(name), nil, 0o600))
		require.NoError(t, os.Truncate(s.path(name), size))
	}
	s.expect(
		step{args: "session show", code: api.ExitRefused, stderr: "the limit for a session file is 268435456"},
		step{args: "get k --endpoints 127.0.0.1:1 --certs " + s.dir, code: api.ExitRefused, stderr: "has more than 16777216 bytes"},
	)
}
