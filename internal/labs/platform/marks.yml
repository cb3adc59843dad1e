# Marks each push. The summary of the run has the points. The run is green if all checks pass.
name: Marks
on: [push, workflow_dispatch]
permissions:
  contents: read
jobs:
  marks:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          path: class/student
      - uses: actions/checkout@v7
        with:
          repository: "@REPOSITORY@"
          ref: "@REF@"
          path: raftkv
      - uses: actions/setup-go@v7
        with:
          go-version: stable # a student may use the newest Go, and so may raftkv
          cache-dependency-path: raftkv/go.sum
      - id: marks
        working-directory: raftkv
        run: |
          go run ./cmd/raftlab grade ../class --part @PART@ --format gradescope --json ../marks || test -f ../marks/student.json
          jq -r '"\(.score) of \([.tests[].max_score] | add) points", .output // empty,
            (.tests[] | "\(.number) \(.score)/\(.max_score) \(.output // "")")' ../marks/student.json |
            sed 's/^/    /' | tee -a "$GITHUB_STEP_SUMMARY"
      - name: All checks pass
        run: jq -e 'all(.tests[]; .status == "passed")' marks/student.json
