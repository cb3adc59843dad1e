#!/usr/bin/env bash
# Gradescope runs this once, with a network, when it builds the image of the autograder.
set -euo pipefail
cd "${AUTOGRADER:-/autograder}/source"
# shellcheck source=/dev/null
. ./settings
export HOME=${HOME:-/root} GOTOOLCHAIN=local

if ! go -C raftkv list -m >/dev/null 2>&1; then # there is no Go, or it is too old
	apt-get update
	apt-get install -y --no-install-recommends ca-certificates curl
	curl -fsSL "https://go.dev/dl/$GO_VERSION.linux-$(dpkg --print-architecture).tar.gz" | tar -xz
	export PATH=$PWD/go/bin:$PATH
fi
go -C raftkv build -buildvcs=false -o ../raftlab ./cmd/raftlab

# run_autograder must find the same Go and the same caches, whatever its environment is.
for name in GOCACHE GOMODCACHE GOPATH; do
	printf 'export %s=%q\n' "$name" "$(go env "$name")"
done >environment
printf 'export PATH=%q RAFTKV=%q\n' "$PATH" "$PWD/raftkv" >>environment

# The published solution must pass. This also fills the caches, so marking needs no network.
RAFTKV=$PWD/raftkv ./raftlab check --part "$PART" raftkv
