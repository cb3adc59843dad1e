package once_test

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"

	"raftkv/once"
)

// entry is what the log holds. The client makes the request, the leader adds the time.
type entry struct {
	Time    once.Time
	Request once.Request
	Amount  int
}

// account is the state machine. Each server has one, and applies the same entries to it.
type account struct {
	balance  int
	requests once.Table[once.Bytes]
}

func newAccount() *account {
	return &account{requests: once.New[once.Bytes](once.DefaultLimits())}
}

func (a *account) apply(e entry) (answer string, v once.Verdict) {
	a.requests.Advance(e.Time)
	result, v := a.requests.Do(&e.Request, func() once.Bytes {
		a.balance += e.Amount
		return fmt.Appendf(nil, "the balance is %d", a.balance)
	})
	return string(result), v
}

// pay returns the entry for a request of the client "ann".
func pay(number uint64, amount int) entry {
	return entry{Amount: amount, Request: once.Request{
		ID: "ann", Number: number, AckedThrough: number - 1, Fingerprint: sha256.Sum256(fmt.Append(nil, amount)),
	}}
}

func Example() {
	a := newAccount()
	fmt.Println(a.apply(pay(1, 5)))
	fmt.Println(a.apply(pay(1, 5))) // the answer got lost, so the client asks again
	fmt.Println(a.apply(pay(1, 7))) // a fault of the client: number 1 is taken
	fmt.Println(a.apply(pay(2, 7)))
	// Output:
	// the balance is 5 first
	// the balance is 5 repeated
	//  mismatch
	// the balance is 12 first
}

// A snapshot of the state machine must have the table, too.
func ExampleWrite() {
	table := once.New[once.Bytes](once.DefaultLimits())
	request := once.Request{ID: once.NewKeyID("order 17"), Number: 1}
	table.Do(&request, func() once.Bytes { return once.Bytes("sent") })

	var snapshot bytes.Buffer
	if err := once.Write(&snapshot, &table); err != nil {
		fmt.Println(err)
	}
	restored, err := once.Read(bufio.NewReader(&snapshot))
	answer, verdict := restored.Do(&request, nil)
	fmt.Println(string(answer), verdict, err)
	// Output: sent repeated <nil>
}
