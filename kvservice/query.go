package kvservice

import (
	"net/url"
	"strings"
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
