# Marks each push, and reports the points to GitHub Classroom.
name: Autograding Tests
on: [push, repository_dispatch, workflow_dispatch]
permissions:
  checks: write
  actions: read
  contents: read
jobs:
  run-autograding-tests:
    if: github.actor != 'github-classroom[bot]'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          path: class/student
      - uses: actions/checkout@v6
        with:
          repository: "@REPOSITORY@"
          ref: "@REF@"
          path: raftkv
      - uses: actions/setup-go@v6
        with:
          go-version-file: raftkv/go.mod
          cache-dependency-path: raftkv/go.sum
      - id: marks
        working-directory: raftkv
        run: |
          go run ./cmd/raftlab grade ../class --part @PART@ --format gradescope --json ../marks
          jq -r '.output // empty, (.tests[] | "\(.number) \(.score)/\(.max_score) \(.output // "")")' ../marks/student.json
          result=$(jq -c '{
            version: 1,
            status: (if all(.tests[]; .status == "passed") then "pass" else "fail" end),
            max_score: ([.tests[].max_score] | add),
            tests: [.tests[] | {name: "\(.number) \(.name)", score, line_no: 0, status: .status[:4]}]
          }' ../marks/student.json | base64 -w 0)
          echo "result=$result" >>"$GITHUB_OUTPUT"
      - uses: classroom-resources/autograding-grading-reporter@v1
        env:
          MARKS_RESULTS: ${{ steps.marks.outputs.result }}
        with:
          runners: marks
