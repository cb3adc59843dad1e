# Runs both sets of .ci/run each week, and when you start it by hand.
#
# This file has never run on GitHub.
name: long
on:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  checks:
    # A fork runs them only if you start the workflow by hand.
    if: github.event_name == 'workflow_dispatch' || !github.event.repository.fork
    strategy:
      fail-fast: false
      matrix:
        set: [default, long]
    runs-on: ubuntu-latest
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the linter and the upgrade need earlier releases
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      # As root, because the checks install packages and make network namespaces.
      - run: sudo chown -R root . && sudo env "PATH=$PATH" .ci/run ${{ matrix.set }}
