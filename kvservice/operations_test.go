package kvservice

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// The tests in this file go through all paths, so they notice what a new operation has left out.
// store/README.md lists the steps for adding an operation.

// keyWrites returns the paths of the writes on one key.
func keyWrites(t *testing.T) (paths []string) {
	t.Helper()
	for _, path := range api.Paths() {
		if _, ok := api.NewRequest(path).(api.KeyRequest); ok && path != api.PathGet {
			require.NotEmpty(t, samples[path].body, "add %s to samples in kvservice/endpoints_test.go", path)
			require.NotZero(t, kinds[path], "%s needs a row with its kind in listEndpoints in kvservice/endpoints.go", path)
			paths = append(paths, path)
		}
	}
	return paths
}

// sampleOf returns the sample of a write on one key.
func sampleOf(t *testing.T, path string) api.KeyRequest {
	t.Helper()
	q, ok := api.NewRequest(path).(api.KeyRequest)
	require.True(t, ok, path)
	require.NoError(t, api.Decode([]byte(samples[path].body), q), "the sample of %s", path)
	return q
}

// alter gives a field another value. Strings stay valid base64, and numbers stay valid TTLs.
func alter(t *testing.T, field reflect.Value) {
	switch {
	case field.Kind() == reflect.Pointer:
		field.Set(reflect.New(field.Type().Elem()))
		alter(t, field.Elem())
	case field.Kind() == reflect.String:
		field.SetString("AAAA" + field.String())
	case field.Kind() == reflect.Bool:
		field.SetBool(!field.Bool())
	case field.CanUint():
		field.SetUint(field.Uint() + api.MinTTLMillis)
	case field.CanInt():
		field.SetInt(field.Int() + 1)
	default:
		t.Fatalf("teach alter the type %v", field.Type())
	}
}

// If a field of a write changes, either the request is refused, or the bytes of its command change. No
// field is silently dropped.
func TestEveryFieldReachesTheLog(t *testing.T) {
	for _, path := range keyWrites(t) {
		for field := range reflect.TypeOf(api.NewRequest(path)).Elem().Fields() {
			t.Run(path[1:]+"/"+field.Name, func(t *testing.T) {
				q := sampleOf(t, path)
				fields := reflect.ValueOf(q).Elem()
				fields.FieldByName("ClientID").SetString("c")
				fields.FieldByName("RequestID").SetUint(1000)
				require.NoError(t, q.Validate(api.Limits{}))
				before := operationOf(q.Operation()).Encode()

				alter(t, fields.FieldByIndex(field.Index))
				if q.Validate(api.Limits{}) != nil {
					return
				}
				require.NotPanics(t, func() {
					require.NotEqual(t, before, operationOf(q.Operation()).Encode(),
						"the field is dropped by the method Operation, by operationOf in kvservice/requests.go, or in kvservice/store/encoding.go")
				}, "Validate takes what the store refuses")
			})
		}
	}
}

// In a struct, a TTL of 0 looks like no TTL. So only Decode can refuse it.
func TestEveryWriteRefusesALifetimeOfZero(t *testing.T) {
	for _, path := range keyWrites(t) {
		q := api.NewRequest(path)
		body := regexp.MustCompile(`(,"TTLMillis":\d+)?}$`).ReplaceAllString(samples[path].body, `,"TTLMillis":0}`)
		require.True(t, api.Decode([]byte(body), q) != nil || q.Validate(api.Limits{}) != nil, "%s accepts %s; see checkGivenTTL in api/json.go", path, body)
	}
}

// The API and the store each know which operations are allowed in a batch and in a transaction. They
// must agree.
func TestEveryWriteInABatchAndInATransaction(t *testing.T) {
	encodes := func(c store.Command) (ok bool) {
		defer func() { ok = recover() == nil }()
		c.Encode()
		return true
	}
	for _, path := range keyWrites(t) {
		require.NotEmpty(t, api.BatchName(path), "%s has no name in the table in api/requests.go", path)
		operations := []api.BatchOperation{{Request: sampleOf(t, path)}}
		for kind, q := range map[store.Kind]api.Request{
			store.KindBatch: &api.BatchRequest{Operations: operations},
			store.KindTxn:   &api.TxnRequest{Operations: operations},
		} {
			command := store.Command{Kind: kind, Operations: operationsOf(operations)}
			require.Equal(t, q.Validate(api.Limits{}) == nil, encodes(command), "api/txn.go and kvservice/store/kinds.go disagree about %s in a %T", path, q)
		}
	}
}

func TestEveryPathIsOnTheHTTPPage(t *testing.T) {
	page, err := os.ReadFile("../docs/http.md")
	require.NoError(t, err)
	for _, path := range api.Paths() {
		require.True(t, strings.Contains(string(page), "\n| `"+path+"` |"), "the table of paths in docs/http.md has no row for %s", path)
	}
}
