package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func txnOfChecks(n int) string {
	operations := make([]string, n)
	for i := range operations {
		operations[i] = fmt.Sprintf(`{"Check":{"Key":"k%d","IfVersion":0}}`, i)
	}
	return `{"Operations":[` + strings.Join(operations, ",") + `]}`
}

func TestCoordinationRefuses(t *testing.T) {
	const put = `{"Put":{"Key":"k","Value":"v"}}`
	for _, tc := range []struct{ path, body, text string }{
		{PathTxn, `{}`, "Operations is missing"},
		{PathTxn, `{"Operations":[]}`, "must have 1 to 128 operations, not 0"},
		{PathTxn, txnOfChecks(129), "not 129"},
		{PathTxn, `{"Operations":[` + put + `,{"Check":{"Key":"k","IfVersion":1}}]}`, "operation 1: operation 0 has the same key"},
		{PathTxn, `{"Operations":[{"Get":{"Key":"k"}}]}`, "operation 0: a transaction cannot contain a Get"},
		{PathTxn, `{"Operations":[{"CAS":{"Key":"k","ExpectAbsent":true,"Value":""}}]}`, "cannot contain a CAS"},
		{PathTxn, `{"Operations":[{"Delete":{"Key":"k","ClientID":"c","RequestID":1}}]}`, "cannot have an identity"},
		{PathTxn, `{"Operations":[{"Check":{"Key":"k"}}]}`, "IfVersion is missing"},
		{PathTxn, `{"Operations":[{"Check":{"Key":"","IfVersion":0}}]}`, "Key must not be empty"},
		{PathTxn, `{"Operations":[` + put + `],"ClientID":"c"}`, "needs a RequestID"},
		{PathTxn, `{"Operations":[` + put + `],"ClientID":""}`, "ClientID must not be empty"},
		{PathTxn, `{"Operations":[` + put + `],"RequestID":0}`, "RequestID must be 1 or more"},
		{PathBatch, txnOfChecks(1), "use /txn"},
		{PathPut, `{"Key":"k","Value":"v","TTLMillis":0}`, "must be from 100"},
		{PathPut, `{"Key":"k","Value":"v","TTLMillis":99}`, "must be from 100"},
		{PathPut, `{"Key":"k","Value":"v","TTLMillis":31536000001}`, "365 days"},
		{PathAppend, `{"Key":"k","Value":"v","TTLMillis":100}`, "keeps the key's TTL"},
		{PathAppend, `{"Key":"k","Value":"v","TTLMillis":0}`, "keeps the key's TTL"},
		{PathAdd, `{"Key":"k"}`, "Amount is missing"},
		{PathAdd, `{"Key":"k","Amount":1.5}`, "Amount has the wrong type or is out of range; use a 64-bit integer"},
		{PathAdd, `{"Key":"k","Amount":1,"TTLMillis":100}`, "unknown field"},
		{PathRenew, `{"Key":"k","IfVersion":0,"TTLMillis":100}`, "IfVersion must be 1 or more"},
		{PathRenew, `{"Key":"k","IfVersion":1,"TTLMillis":0}`, "must be from 100"},
		{PathWatch, `{}`, "needs a Key or a Prefix"},
		{PathWatch, `{"Key":"k","Prefix":""}`, "not both"},
		{PathWatch, `{"Key":"","Prefix":""}`, "Key must not be empty"},
		{PathWatch, `{"Key":"k","Limit":1}`, "only to a watch with a Prefix"},
		{PathWatch, `{"Prefix":"","Limit":0}`, "1 or more"},
		{PathWatch, `{"Prefix":"","Limit":1001}`, "from 1 to 1000"},
		{PathWatch, `{"Key":"k","Encoding":"hex"}`, "unknown Encoding"},
	} {
		refused := refusal(t, tc.body, NewRequest(tc.path))
		require.Equal(t, StatusBadRequest, refused.Status, tc.body)
		require.Contains(t, refused.Text, tc.text, tc.body)
	}
	require.Error(t, (&AppendRequest{Key: "k", TTLMillis: 100}).Validate(Limits{}))
	require.Error(t, (&PutRequest{Key: "k", TTLMillis: 99}).Validate(Limits{}))
	for _, body := range []string{`{}`, `{"Places":100000001}`, `{"RetentionMillis":31536000001}`} {
		require.Equal(t, StatusBadRequest, refusal(t, body, new(LimitsRequest)).Status)
	}
}

func TestCoordinationAcceptsItsLimits(t *testing.T) {
	for _, tc := range []struct{ path, body string }{
		{PathTxn, txnOfChecks(128)},
		{PathPut, `{"Key":"k","Value":"v","TTLMillis":100}`},
		{PathRenew, `{"Key":"k","IfVersion":1,"TTLMillis":31536000000}`},
		{PathAdd, `{"Key":"k","Amount":-9223372036854775808,"Min":0}`},
		{PathWatch, `{"Prefix":"","Limit":1000}`},
	} {
		r := NewRequest(tc.path)
		require.NoError(t, Decode([]byte(tc.body), r))
		require.NoError(t, r.Validate(Limits{}))
		encoded, err := Encode(r)
		require.NoError(t, err)
		require.Equal(t, tc.body, string(encoded))
	}
}

func TestLongIdempotencyKey(t *testing.T) {
	longest := strings.Repeat("k", 255)
	key, err := ParseLongIdempotencyKey([]string{longest})
	require.NoError(t, err)
	require.Equal(t, longest, key)
	_, err = ParseLongIdempotencyKey([]string{longest + "k"})
	require.ErrorContains(t, err, "the limit is 255")
}

func TestSpellingDoesNotMatter(t *testing.T) {
	for _, tc := range []struct{ path, usual, typed string }{
		{PathPut, `{"Key":"k","Value":"v","ClientID":"c","RequestID":1,"IfVersion":0}`, `{"key":"k","VALUE":"v","clientId":"c","requestid":1,"ifVersion":0}`},
		{PathGet, `{"Key":"k"}`, "\uFEFF" + `{"Key":"k"}` + "\r\n"},
		{PathTxn, `{"Operations":[{"Add":{"Key":"k","Amount":1}}]}`, `{"operations":[{"add":{"key":"k","amount":1}}]}`},
		{PathBatch, `{"Operations":[{"CAS":{"Key":"k","CompareValue":"","Value":"v"}}]}`, `{"Operations":[{"cas":{"Key":"k","CompareValue":"","Value":"v"}}]}`},
	} {
		want, got := NewRequest(tc.path), NewRequest(tc.path)
		require.NoError(t, Decode([]byte(tc.usual), want))
		require.NoError(t, Decode([]byte(tc.typed), got), tc.typed)
		require.Equal(t, want, got)
	}
}
