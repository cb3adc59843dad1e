package main

import (
	"context"
	"fmt"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"raftkv/engines/etcd/etcdtest"
)

// etcd counts a write only when it has committed the write to its file. That can be after the gateway's
// last check of the quota.
func TestSystemWarnsAlthoughEtcdCountsLate(t *testing.T) {
	late := func(ctx context.Context, method string, q, r any, c *grpc.ClientConn, call grpc.UnaryInvoker, o ...grpc.CallOption) error {
		err := call(ctx, method, q, r, c, o...)
		if status, ok := r.(*pb.StatusResponse); ok {
			status.DbSizeInUse = 0
		}
		return err
	}
	s := start(t, etcdtest.New(t, 1, "--quota-backend-bytes", fmt.Sprint(40<<20)), grpc.WithChainUnaryInterceptor(late))
	s.fill(52, 500_000)
	s.awaitLog("filling up")
}
