//go:build first && second

package failing

import "testing"

func TestTagged(t *testing.T) { fail(t) }
