package kvservice

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestConfigurationChangedNamesTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serve(t)
		answer := requireStatus(t, s, api.StatusConfigurationChanged, api.PathAdminMembers, `{"Expected":9,"Remove":[3]}`)
		require.Contains(t, answer, `"Leader":1,"LeaderHTTP":"one:80"`)
	})
}
