package kvservice

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// restrict adds to the schema of a request's field the limits that every server enforces.
func restrict(schema *openapi3.Schema, t reflect.Type, field string) {
	if !reflect.PointerTo(t).Implements(reflect.TypeFor[api.Request]()) && t != reflect.TypeFor[api.NewMember]() {
		return
	}
	switch t.Name() + "." + field {
	case "GetRequest.ClientID", "GetRequest.RequestID": // the server ignores them
		return
	case "RenewRequest.IfVersion", "NewMember.ID":
		schema.WithMin(1)
	case "NewMember.Raft":
		schema.WithMinLength(1).WithMaxLength(api.MaxAddressBytes)
	case "MembersRequest.Promote", "MembersRequest.Demote", "MembersRequest.Remove":
		schema.Items.Value.WithMin(1)
	case "LimitsRequest.Places":
		schema.WithMax(api.MaxPlaces)
	case "LimitsRequest.RetentionMillis":
		schema.WithMax(api.MaxRetentionMillis)
	case "WatchRequest.Tag":
		schema.WithMaxLength(128)
	}
	switch field {
	case "Key":
		schema.WithMinLength(1)
	case "ClientID":
		schema.WithMinLength(1).WithMaxLength(api.MaxClientIDBytes)
	case "RequestID":
		schema.WithMin(1)
	case "TTLMillis":
		schema.WithMin(api.MinTTLMillis).WithMax(api.MaxTTLMillis)
	case "Limit":
		schema.WithMin(1).WithMax(api.MaxScanLimit)
	}
}

func loadOpenAPI(t *testing.T) *openapi3.T {
	doc, err := openapi3.NewLoader().LoadFromData([]byte(openAPI))
	require.NoError(t, err)
	return doc
}

// Each field of a valid request gets values around all limits. The schema and the server must agree.
func TestOpenAPIAllowsWhatTheServerAllows(t *testing.T) {
	named := loadOpenAPI(t).Components.Schemas
	var numbers, texts []string
	for _, n := range []int64{0, 1, api.MinTTLMillis, api.MaxScanLimit, api.MaxPlaces, api.MaxTTLMillis} {
		numbers = append(numbers, fmt.Sprint(n-1), fmt.Sprint(n), fmt.Sprint(n+1))
	}
	for _, n := range []int{0, 1, 64, 65, 128, 129} {
		texts = append(texts, `"`+strings.Repeat("x", n)+`"`)
	}
	const write = `"Key":"k","ClientID":"c","RequestID":1`
	for _, valid := range []struct {
		request api.Request
		fields  string
	}{
		{new(api.GetRequest), write},
		{new(api.PutRequest), write + `,"Value":"v","IfVersion":1,"TTLMillis":100`},
		{new(api.AppendRequest), write + `,"Value":"v","IfVersion":1`},
		{new(api.CASRequest), write + `,"Value":"v","CompareValue":"c"`},
		{new(api.DeleteRequest), write + `,"IfVersion":1`},
		{new(api.AddRequest), write + `,"Amount":1,"Min":1,"IfVersion":1`},
		{new(api.RenewRequest), write + `,"IfVersion":1,"TTLMillis":100`},
		{new(api.CheckRequest), `"Key":"k","IfVersion":1`},
		{new(api.ScanRequest), `"Prefix":"p","After":"a","At":1,"Limit":1`},
		{new(api.WatchRequest), `"Key":"k","Tag":"t"`},
		{new(api.WatchRequest), `"Prefix":"p","Limit":1`},
		{new(api.SessionCloseRequest), `"ClientID":"c"`},
		{new(api.LimitsRequest), `"Places":1,"RetentionMillis":1`},
	} {
		kind := reflect.TypeOf(valid.request).Elem()
		for field := range strings.SplitSeq(valid.fields, ",") {
			name, old, _ := strings.Cut(field, ":")
			values := numbers
			if old[0] == '"' {
				values = texts
			}
			for _, value := range values {
				body := "{" + strings.Replace(valid.fields, field, name+":"+value, 1) + "}"
				request := reflect.New(kind).Interface().(api.Request)
				accepted := api.Decode([]byte(body), request) == nil && request.Validate(api.Limits{}) == nil
				var object map[string]any // VisitJSON needs this type
				require.NoError(t, json.Unmarshal([]byte(body), &object))
				assert.Equal(t, accepted, named[kind.Name()].Value.VisitJSON(object) == nil, "%s %s", kind.Name(), body)
			}
		}
	}
}

func TestOpenAPIFitsOtherServersAndLaterReleases(t *testing.T) {
	doc := loadOpenAPI(t)
	assert.Equal(t, "/", doc.Servers[0].URL)
	assert.NoError(t, doc.Components.Schemas["Status"].Value.VisitJSON("StatusOfALaterRelease"))
}
