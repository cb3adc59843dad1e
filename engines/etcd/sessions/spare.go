package sessions

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// afterPrefix is the first key that sorts after all keys of this package. Those keys begin with Prefix.
var afterPrefix = clientv3.GetPrefixRangeEnd(Prefix)

// spans reports whether op is a delete that begins before the keys of this package, and ends after them.
func spans(op clientv3.Op) bool {
	end := string(op.RangeBytes())
	return op.IsDelete() && string(op.KeyBytes()) < Prefix && (end > afterPrefix || end == "\x00")
}

// spare rewrites op so that it does not delete the keys of this package: each range delete that spans
// them is split into one delete before them and one after them. Otherwise such a delete would end all
// sessions, and the requests of [Once] could run again.
func spare(op clientv3.Op) clientv3.Op {
	if !op.IsTxn() && !spans(op) {
		return op
	}
	ifs, then, otherwise := branches(op)
	return clientv3.OpTxn(ifs, spareAll(then), spareAll(otherwise))
}

func spareAll(ops []clientv3.Op) (spared []clientv3.Op) {
	for _, op := range ops {
		if !spans(op) {
			spared = append(spared, spare(op))
			continue
		}
		before, after := op, op
		before.WithRangeBytes([]byte(Prefix))
		after.WithKeyBytes([]byte(afterPrefix))
		spared = append(spared, before, after)
	}
	return spared
}

// rejoin turns the response to spare(op) into the response that op would have got, by merging the
// responses of each split delete.
func rejoin(t *pb.TxnResponse, op clientv3.Op) {
	_, ops, otherwise := branches(op)
	if !t.Succeeded {
		ops = otherwise
	}
	rest := t.Responses
	t.Responses = nil
	for _, op := range ops {
		r := rest[0]
		t.Responses, rest = append(t.Responses, r), rest[1:]
		switch {
		case op.IsTxn():
			rejoin(r.GetResponseTxn(), op)
		case spans(op):
			before, after := r.GetResponseDeleteRange(), rest[0].GetResponseDeleteRange()
			before.Deleted += after.Deleted
			before.PrevKvs = append(before.PrevKvs, after.PrevKvs...)
			rest = rest[1:]
		}
	}
}
