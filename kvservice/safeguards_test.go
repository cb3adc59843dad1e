package kvservice

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// postWith posts a body with more headers, each written as "Name: value".
func postWith(s *KVService, path, body string, headers ...string) *httptest.ResponseRecorder {
	request := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	return ask(s, request)
}

const plainPut = `{"Key":"x","Value":"1"}`

func TestWriteWithAMisplacedSafeguardIsRefused(t *testing.T) {
	s, r := newInstant(t, nil)
	for query, advice := range map[string]string{
		"if_version=0": "IfVersion", "if-version=0": "IfVersion", "trace=1;IfVersion=0": "IfVersion",
		"IfVersion=%zz": "IfVersion", "If%56ersion=0": "IfVersion", "ttl_millis=5": "TTLMillis", "ttl=60": "TTLMillis",
		"cas=0": "IfVersion", "NX": "IfVersion", "xx": "IfVersion", "prevExist=false": "IfVersion",
		"prevIndex=3": "IfVersion", "prevValue=a": "CompareValue", "idempotency_key=k": "Idempotency-Key",
		"ttl_seconds=1": "TTLMillis", "acquire=bob": "a lock", "release=bob": "a lock", "dry_run=true": "no dry run", "dryRun=All": "no dry run",
	} {
		require.Contains(t, requireStatus(t, s, api.StatusBadRequest, "/put?"+query, plainPut), advice, query)
	}
	for header, advice := range map[string]string{
		`If-Match: "9"`: "IfVersion", "If-None-Match: *": "IfVersion", "If-Version: 0": "IfVersion",
		"X-Idempotency-Key: k": "header Idempotency-Key", "IdempotencyKey: k": "header Idempotency-Key",
	} {
		response := postWith(s, api.PathPut, plainPut, header)
		require.Equal(t, http.StatusBadRequest, response.Code, header)
		require.Contains(t, response.Body.String(), advice, header)
	}
	require.Zero(t, r.submits)
}

func TestWhatAGatewayAddsStillPasses(t *testing.T) {
	s, _ := newInstant(t, nil)
	for _, response := range []*httptest.ResponseRecorder{
		postWith(s, "/put?api_key=secret&expires=1&%zz&", plainPut),
		postWith(s, api.PathPut, plainPut, "If-Modified-Since: Mon, 26 Jul 1997 05:00:00 GMT", `If-Range: "x"`),
		postWith(s, api.PathPut, plainPut, "X-Idempotency-Key: k", "Idempotency-Key: k"),
		postWith(s, "/get?client_id=shop&request_id=7", `{"Key":"x"}`),
		postWith(s, "/session?ttl=60", `{}`, "X-Idempotency-Key: k", `If-Match: "x"`),
		postWith(s, "/get?ttl=60", `{"Key":"x"}`, `If-None-Match: "x"`, "X-Idempotency-Key: k"),
	} {
		require.Equal(t, http.StatusOK, response.Code, response.Body.String())
	}
}

func TestGatewaysKeyIsRefusedOnlyForAWriteWithoutAnIdentity(t *testing.T) {
	s, _ := newInstant(t, nil)
	const numbered, get = `{"Key":"x","Value":"1","ClientID":"app","RequestID":1}`, `{"Get":{"Key":"x"}}`
	for _, c := range []struct {
		path, body string
		refused    bool
	}{
		{api.PathPut, numbered, false},
		{api.PathTxn, `{"Operations":[{"Put":` + plainPut + `}],"ClientID":"app","RequestID":2}`, false},
		{api.PathTxn, `{"Operations":[{"Put":` + plainPut + `}]}`, true},
		{api.PathBatch, `{"Operations":[{"Put":` + numbered + `},` + get + `]}`, false},
		{api.PathBatch, `{"Operations":[{"Put":` + numbered + `},{"Put":` + plainPut + `}]}`, true},
		{api.PathPut, `{"Value":"the handler says what is missing"}`, false},
	} {
		response := postWith(s, c.path, c.body, "X-Idempotency-Key: k").Body.String()
		if c.refused {
			require.Contains(t, response, "give each write a ClientID", c.body)
		} else {
			require.NotContains(t, response, "is not supported", c.body)
		}
	}
}

func TestRefusalOfAnotherClustersRequestClosesTheConnection(t *testing.T) {
	s, _ := newInstant(t, nil)
	response := postWith(s, api.PathPut, plainPut, api.HeaderCluster+": another")
	require.Equal(t, http.StatusServiceUnavailable, response.Code)
	require.Equal(t, "close", response.Header().Get("Connection"))
}
