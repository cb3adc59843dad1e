package kvclient

import (
	"context"
	"slices"

	"raftkv/api"
)

// Fault is what happens to one attempt between the client and a real server.
type Fault int

// The faults.
const (
	NoFault    Fault = iota
	LoseAnswer       // the server gets the request
	HoldBack         // the server gets the request later, and the client gets no answer
	BusyPart         // the server gets the request, but the last result of a batch says Busy
)

// Disturb makes the client call the function choose before each attempt, and inject the fault that it
// returns. For HoldBack, the function held receives a function that sends the delayed request.
func (c *KVClient) Disturb(choose func(path string) Fault, held func(send func())) {
	c.send = func(ctx context.Context, endpoint string, op operation) attempt {
		fault := choose(op.path)
		if fault == HoldBack {
			held(func() { c.sendHTTP(c.life, endpoint, op) })
			return lost()
		}
		a := c.sendHTTP(ctx, endpoint, op)
		batch, _ := a.answer.(*api.BatchResponse)
		switch {
		case fault == LoseAnswer:
			return lost()
		case fault == BusyPart && batch != nil && len(batch.Results) > 0:
			batch.Results = slices.Clone(batch.Results)
			batch.Results[len(batch.Results)-1] = []byte(`{"RespStatus":"Busy","Outcome":"unknown"}`)
		}
		return a
	}
}
