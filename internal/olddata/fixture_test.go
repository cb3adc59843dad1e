package olddata

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/changelog"
)

// fixture is an unpacked archive, with the content of its expected.json.
type fixture struct {
	dir string

	BasePort    int // the first port that the directories record; these tests do not listen on it
	Cluster     string
	Voters      []uint64
	NextVersion uint64
	Settings    *settings // nil before 0.3
	Keys        []storedKey
	Repeats     []struct {
		Name, Path, IdempotencyKey string
		Body                       json.RawMessage
		Answer                     answer
	}
}

type storedKey struct {
	Key, ValueBase64 string
	Version          uint64
}

// settings is what a store has beside its keys and sessions.
type settings struct {
	Places, RetentionMillis uint64
	ExpiringKeys            int
}

// answer has the fields of the answer to a write that must never change.
type answer struct {
	RespStatus, Outcome, Value, PrevValue, Encoding string
	KeyFound, Swapped, Duplicate                    bool
	Version, PresentVersion                         uint64
	Failed                                          *int
	Results                                         []answer
}

// forgetPresentVersion removes a field that the answers before 0.3 did not have.
func (a *answer) forgetPresentVersion() {
	a.PresentVersion = 0
	for i := range a.Results {
		a.Results[i].forgetPresentVersion()
	}
}

// markRecordedRefusals adds the mark that a repeated refusal of a single write did not have before 0.12.
func (a *answer) markRecordedRefusals() {
	switch a.RespStatus {
	case "ConditionFailed", "TooLarge", "BadRequest":
		a.Duplicate = true
	}
	for i := range a.Results {
		a.Results[i].markRecordedRefusals()
	}
}

// contentOf says what a release's archive has, so that a test cannot pass by comparing nothing.
func contentOf(release string) content {
	if release == "0.1" || release == "0.2" {
		return content{keys: 43, repeats: 81}
	}
	return content{keys: 55, repeats: 102, settings: true}
}

type content struct {
	keys, repeats int
	settings      bool
}

// eachRelease runs a test on a new copy of each archive.
func eachRelease(t *testing.T, test func(*testing.T, *fixture)) {
	releases, err := changelog.Releases("../../CHANGELOG.md")
	require.NoError(t, err)
	// The tests mostly wait for elections. With t.Parallel, only as many would run as there are cores.
	var tests sync.WaitGroup
	for _, release := range releases {
		archive := "testdata/data-" + release.Commit + ".tar.gz"
		tests.Go(func() {
			t.Run(filepath.Base(archive), func(t *testing.T) { test(t, load(t, archive, release.Number)) })
		})
	}
	tests.Wait()
}

func load(t *testing.T, archive, release string) *fixture {
	f := &fixture{dir: t.TempDir()}
	unpack(t, archive, f.dir)
	expected, err := os.ReadFile(filepath.Join(f.dir, "expected.json"))
	require.NoError(t, err)
	fields := json.NewDecoder(bytes.NewReader(expected))
	fields.DisallowUnknownFields() // an unknown field would be data that no test compares
	require.NoError(t, fields.Decode(f))
	require.Equal(t, contentOf(release), content{len(f.Keys), len(f.Repeats), f.Settings != nil})
	return f
}

func unpack(t *testing.T, archive, dir string) {
	packed, err := os.ReadFile(archive)
	require.NoError(t, err)
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	for files := tar.NewReader(plain); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
		_, name, _ := strings.Cut(header.Name, "/")
		if header.Typeflag == tar.TypeDir {
			require.NoError(t, os.MkdirAll(filepath.Join(dir, name), 0o700))
			continue
		}
		content, err := io.ReadAll(files)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
}

// ask sends a request until a server has an answer. Without a body it is a GET. Every request of
// these tests is safe to repeat.
func ask[Answer any](t *testing.T, addr, path, key string, body []byte) (answer Answer) {
	t.Helper()
	method := http.MethodPost
	if body == nil {
		method = http.MethodGet
	}
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		request, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+path, bytes.NewReader(body))
		require.NoError(c, err)
		request.Header.Set("Content-Type", "application/json")
		if key != "" {
			request.Header.Set(api.HeaderIdempotencyKey, key)
		}
		response, err := http.DefaultClient.Do(request)
		require.NoError(c, err)
		defer func() { _ = response.Body.Close() }()
		require.Less(c, response.StatusCode, http.StatusInternalServerError)
		require.NoError(c, json.NewDecoder(response.Body).Decode(&answer))
	}, time.Minute, 20*time.Millisecond)
	return answer
}

// verify compares the keys and the settings on each server, and the answers to the repeated requests.
func (f *fixture) verify(t *testing.T, addrs ...string) {
	t.Helper()
	sameKeys := func() {
		for _, addr := range addrs {
			require.Equal(t, f.Keys, storedKeys(t, addr))
		}
	}
	sameKeys()
	f.sameAnswers(t, addrs[0])
	sameKeys()
	if f.Settings != nil {
		for _, addr := range addrs {
			require.Equal(t, f.Settings, settingsOf(t, addr))
		}
	}
}

// sameAnswers repeats the requests of the workload's three rounds. The rounds have no key or client in common, so
// they run concurrently and share their syncs. Within a round the order matters: a later request acknowledges an
// earlier one, and would hide that the store has lost that acknowledgement.
func (f *fixture) sameAnswers(t *testing.T, addr string) {
	var rounds sync.WaitGroup
	for repeats := range slices.Chunk(f.Repeats, len(f.Repeats)/3) {
		rounds.Go(func() {
			t.Run("round", func(t *testing.T) {
				for _, r := range repeats {
					got := ask[answer](t, addr, r.Path, r.IdempotencyKey, r.Body)
					if f.Settings == nil {
						got.forgetPresentVersion()
					}
					r.Answer.markRecordedRefusals()
					require.Equal(t, r.Answer, got, r.Name)
				}
			})
		})
	}
	rounds.Wait()
}

func storedKeys(t *testing.T, addr string) (keys []storedKey) {
	page := ask[api.ScanResponse](t, addr, api.PathScan, "", []byte(`{"Prefix":"","Limit":1000,"Encoding":"base64"}`))
	for _, item := range page.Items {
		require.Zero(t, item.TTLMillis, "the scan did not ask for TTLs")
		keys = append(keys, storedKey{item.Key, item.Value, item.Version})
	}
	return keys
}

func settingsOf(t *testing.T, addr string) *settings {
	limits := ask[api.SessionsResponse](t, addr, api.PathAdminSessions, "", nil)
	return &settings{limits.Places, limits.RetentionMillis, expiringKeys(t, addr)}
}

// expiringKeys returns how many keys of a server have a TTL.
func expiringKeys(t *testing.T, addr string) int {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/metrics", nil)
	require.NoError(t, err)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)
	require.NoError(t, err)
	values := families["raftkv_expiring_keys"].GetMetric()
	require.Len(t, values, 1)
	return int(values[0].GetGauge().GetValue())
}

func nextVersion(t *testing.T, addr string) uint64 {
	return ask[answer](t, addr, api.PathPut, "next", []byte(`{"Key":"next","Value":""}`)).Version
}
