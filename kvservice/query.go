package kvservice

import (
	"fmt"
	"net/url"
	"reflect"
	"strings"

	"raftkv/api"
)

// parseQuery reads the parameters of a URL, with their names in lower case. It returns nil if the URL
// has no parameters.
func parseQuery(text []byte) url.Values {
	if len(text) == 0 {
		return nil
	}
	given, _ := url.ParseQuery(string(text)) // keeps the parameters that it can read
	query := url.Values{}
	for name, values := range given {
		name = strings.ToLower(name)
		query[name] = append(query[name], values...)
	}
	return query
}

// refuseQuery refuses a request whose URL has a parameter with the name of a body field, or an
// Idempotency-Key. If the server ignored the parameter in /put?IfVersion=0, it would apply the write
// without its condition. All other parameters are ignored, because they can be meant for a proxy.
func refuseQuery(r *request) api.Response {
	body := r.endpoint.handler.body
	if len(r.query) == 0 || body == nil {
		return nil
	}
	if r.query.Has("idempotency-key") || r.query.Has("idempotencykey") {
		return api.Refuse(api.StatusBadRequest, "the URL has an Idempotency-Key; send it as a header")
	}
	fields := reflect.VisibleFields(body)
	if _, has := body.FieldByName("Operations"); has {
		fields = append(fields, reflect.VisibleFields(reflect.TypeFor[api.Operation]())...)
	}
	for _, field := range fields {
		if field.Name != "Path" && r.query.Has(strings.ToLower(field.Name)) { // Path is not a JSON field
			return api.Refuse(api.StatusBadRequest, fmt.Sprintf("the URL has the parameter %s; put it in the JSON body", field.Name))
		}
	}
	return nil
}
