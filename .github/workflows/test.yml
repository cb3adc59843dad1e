# Runs the tests on Linux, macOS and Windows, for this repository and for your fork of it.
# In a fork, GitHub asks you once to allow workflows: see its tab "Actions".
#
# This file has never run on GitHub. docs/install.md says which systems have been tried, so the first
# run can find tests that fail on the others. Tests that need signals, symbolic links or a shell
# have the build tag unix, and do not run on Windows.
name: test
on: [push, pull_request]
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - run: go test ./...
  engines:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - run: .ci/run engines
