package drive

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdviceForAnExtraParameter(t *testing.T) {
	require.PanicsWithValue(t, Misfit+"it has no value for parameter 1 of the service's constructor, a bool. "+
		"Give that function an unexported name, and call it from one that has the old name and lacks that parameter",
		func() { extraArgument("the service's constructor", reflect.TypeFor[func(bool)](), 0) })
}
