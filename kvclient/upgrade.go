package kvclient

import (
	"context"
	"net/http"

	"raftkv/api"
)

// Upgrade switches the cluster to the newest format and returns that format. Transactions, Add, TTLs,
// long Idempotency-Keys and RaiseLimits need it. Afterwards no server can go back to an older version
// of raftkv. A new cluster needs no upgrade.
//
// A *[StatusError] with api.StatusNotUpgraded names a member that runs an older version or does not
// answer. Upgrade is retried until ctx ends. Repeating it does no harm.
func (c *KVClient) Upgrade(ctx context.Context) (format int, err error) {
	answer, err := c.administer(ctx, operation{
		method: http.MethodPost,
		path:   api.PathAdminUpgrade,
		body:   []byte("{}"),
		answer: func() api.Response { return new(api.UpgradeResponse) },
	}, "upgrade")
	if err != nil {
		return 0, err
	}
	return answer.(*api.UpgradeResponse).Format, nil
}

// RaiseLimits lets the cluster remember more sessions and Idempotency-Keys, or remember them for
// longer. It returns the limits in force. A limit whose field in r is 0 stays as it is. No limit can be
// lowered. RaiseLimits is retried until ctx ends. Repeating it does no harm.
func (c *KVClient) RaiseLimits(ctx context.Context, r api.LimitsRequest) (*api.LimitsResponse, error) {
	body, err := api.Encode(&r)
	if err != nil {
		return nil, badRequest(err.Error())
	}
	answer, err := c.administer(ctx, operation{
		method: http.MethodPost,
		path:   api.PathAdminLimits,
		body:   body,
		answer: func() api.Response { return new(api.LimitsResponse) },
	}, "raising the limits")
	if err != nil {
		return nil, err
	}
	return answer.(*api.LimitsResponse), nil
}
