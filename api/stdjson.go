package api

import (
	"bytes"
	"encoding/json"

	"github.com/go-json-experiment/json/jsontext"
)

// The standard library's encoding/json does not call MarshalJSONTo and UnmarshalJSONFrom in Go 1.26. Without
// the methods below, it would write an operation as {"Request":…}, which lacks the operation's name.

// plainOperation is a BatchOperation without its methods.
type plainOperation BatchOperation

// MarshalJSON is MarshalJSONTo for encoding/json.
func (o BatchOperation) MarshalJSON() ([]byte, error) {
	if _, named := o.Request.(KeyRequest); !named {
		return json.Marshal(plainOperation(o))
	}
	return Encode(o)
}

// UnmarshalJSON is UnmarshalJSONFrom for encoding/json. It also reads the form {"Request":…}, which programs
// may have saved, if the caller has set o.Request to a request of the right type.
func (o *BatchOperation) UnmarshalJSON(data []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return err
	}
	if _, plain := fields["Request"]; plain || len(fields) == 0 {
		return json.Unmarshal(data, (*plainOperation)(o))
	}
	return o.UnmarshalJSONFrom(jsontext.NewDecoder(bytes.NewReader(data)))
}
