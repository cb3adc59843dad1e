package parttest

import (
	"reflect"
	"strings"
	"testing"
)

func TestChangedValues(t *testing.T) {
	type store = map[string]string
	long := strings.Repeat("a", smallStore)
	for name, c := range map[string]struct{ before, now, want store }{
		"no change":      {store{"x": long}, store{"x": long}, store{}},
		"a new value":    {store{"x": long, "y": "1"}, store{"x": long, "y": "2"}, store{"y": "2"}},
		"an empty value": {store{"x": long, "y": "1"}, store{"x": long, "y": ""}, store{"y": ""}},
		"a new key":      {store{"x": long}, store{"x": long, "y": ""}, nil},
		"a deleted key":  {store{"x": long, "y": ""}, store{"x": long}, nil},
		"a replaced key": {store{"x": long, "y": ""}, store{"x": long, "z": ""}, nil},
		"a small store":  {store{"x": "1"}, store{"x": long[1:]}, nil},
		"no store":       {nil, nil, nil},
	} {
		if got := ChangedValues(c.before, c.now); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %#v, want %#v", name, got, c.want)
		}
	}
}
