package main

import (
	"testing"

	"raftkv/api"
)

func TestArgumentsThatBeginWithADash(t *testing.T) {
	t.Parallel()
	const advice = "put -- before it"
	newShell(t, startNode(t).HTTPAddr()).expect(
		step{args: "put k -100", stdout: "OK\n"},
		step{args: "add k -5 --min -200 -w simple", stdout: "-105\n"},
		step{args: "add k --min -106 -5", code: api.ExitNotSwapped, stderr: "-106"},
		step{args: "cas k -105 -.5", stdout: "OK\n"},
		step{args: "append k --timeout=1m -1e3", stdout: "OK\n"},
		step{args: "get k", stdout: "-.5-1e3\n"},
		step{args: "put -1 -- --verbose", stdout: "OK\n"},
		step{args: "get --raw -1", stdout: "--verbose"},
		step{args: "put -1 -", stdin: "input", stdout: "OK\n"},
		step{args: "put -1 v --ttl", code: api.ExitRefused, stderr: "needs an argument"},
		step{args: "put -1 --verbose", code: api.ExitRefused, stderr: advice},
		step{args: "put -1 -----BEGIN", code: api.ExitRefused, stderr: advice},
		step{args: "put k -x", code: api.ExitRefused, stderr: advice},
		step{args: "put k -word", code: api.ExitRefused, stderr: advice},
		step{args: "get -1", stdout: "input\n"},
		step{args: "put -test.k -test.v", stdout: "OK\n"},
		step{args: "scan -test.", stdout: "-test.k\t-test.v\n"},
		step{args: "scan --after -test.a -test.", stdout: "-test.k\t-test.v\n"},
	)
}
