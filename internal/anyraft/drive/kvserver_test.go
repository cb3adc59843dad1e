package drive

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

type (
	someRaft    struct{}
	someService struct{}
)

func (*someRaft) Name() string    { return "raft" }
func (*someService) Name() string { return "service" }

func TestACallNamesAMethodWithOrWithoutItsType(t *testing.T) {
	l := &life{raft: &raft{value: reflect.ValueOf(&someRaft{})}, services: []reflect.Value{reflect.ValueOf(&someService{})}}
	for call, want := range map[string]string{"someService.Name": "service", "Raft.Name": "raft", "Name": "raft"} {
		handler := l.handler(call)
		require.True(t, handler.IsValid(), call)
		require.Equal(t, want, handler.Call(nil)[0].String(), call)
	}
}
