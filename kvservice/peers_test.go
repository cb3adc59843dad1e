package kvservice

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestSystemDeposedLeaderDoesNotVouchForItself(t *testing.T) {
	s := newHastySystem(t)
	s.catchUp()
	s.eventually("the list is confirmed", func() bool {
		var now api.MembersResponse
		_, list := s.send(1, http.MethodGet, api.PathAdminMembers, "")
		return api.DecodeResponse([]byte(list), &now) == nil && now.Leader == 1 && !now.Unconfirmed
	})
	s.cutOff(1)
	s.depose()

	code, list := s.send(1, http.MethodGet, api.PathAdminMembers, "")
	require.Equal(t, http.StatusOK, code)
	require.Contains(t, list, `"Unconfirmed":true`)
	_, answer := s.post(1, api.PathAdminTransfer, `{"To":1}`)
	require.Contains(t, answer, "no majority has confirmed")
	_, answer = s.post(1, api.PathAdminMembers, `{"Expected":7,"Remove":[4]}`)
	require.Contains(t, answer, "no majority has confirmed", "the new leader can have added server 4")
}
