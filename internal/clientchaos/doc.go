// Package clientchaos tests kvclient and the HTTP server, which the simulator does not run. A seeded
// program uses the public client under the faults of kvtest.Chaos. Each write appends its own name to one
// key, so the final value shows which writes were applied, how often, and in which order.
//
// The package has only tests. Start with program_test.go; history_test.go has the checks. For more seeds:
//
//	go test ./internal/clientchaos -kvtest.seeds 1000
package clientchaos
