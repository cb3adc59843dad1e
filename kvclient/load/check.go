package load

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/kvclient"
)

// ErrNotChecked means that the check of a [Workload] could not read all tokens. It has found
// nothing wrong with those that it has read.
var ErrNotChecked = errors.New("the check is incomplete")

// tokensPerKey limits how long the value of one key grows.
const tokensPerKey = 500

// token is the n-th append of a client, in a workload with Check.
type token struct {
	run       string
	client, n int
	outcome   Outcome
}

func (t token) key() string  { return fmt.Sprintf("check-%s-%d.%d", t.run, t.client, t.n/tokensPerKey) }
func (t token) text() string { return fmt.Sprintf("%d;", t.n) }

// checkTokens reads back what was appended. A client appends its tokens one after
// another, so they must stand in the store in this order. A token whose outcome is
// unknown can be missing.
func checkTokens(ctx context.Context, client *kvclient.KVClient, timeout time.Duration, tokens []token) error {
	byKey := map[string][]token{}
	for _, t := range tokens {
		byKey[t.key()] = append(byKey[t.key()], t)
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		callCtx, cancel := context.WithTimeout(ctx, timeout)
		got, err := client.Get(callCtx, key)
		cancel()
		if err != nil {
			return fmt.Errorf("%w: cannot read %s: %w", ErrNotChecked, key, err)
		}
		if err := compare(key, byKey[key], got.Value); err != nil {
			return err
		}
	}
	return nil
}

// compare returns an error if the value of a key does not fit its tokens.
func compare(key string, tokens []token, value string) error {
	rest := value
	for _, t := range tokens {
		after, found := strings.CutPrefix(rest, t.text())
		switch {
		case found && t.outcome == NotApplied:
			return fmt.Errorf("%s holds token %d, which was reported as not applied", key, t.n)
		case found:
			rest = after
		case t.outcome == Applied:
			return fmt.Errorf("%s lacks the acknowledged token %d at its position; found …%.40q", key, t.n, rest)
		}
	}
	if rest != "" {
		return fmt.Errorf("%s holds a token twice or out of order: …%.40q", key, rest)
	}
	return nil
}
