# For the Go files that were added after the release d8cf94f. Run it with .ci/lint.
version: "2"

run:
  allow-parallel-runners: true

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - bodyclose # an HTTP connection that is never given back
    - durationcheck # a duration times a duration
    - errorlint # == on an error that can be wrapped
    - gocheckcompilerdirectives # a mistyped //go:embed or //go:build
    - makezero # append to a slice that was made with a length
    - nilnesserr # the wrong error is returned, and it is nil
    - nolintlint
  settings:
    errcheck:
      exclude-functions:
        - (net.Conn).SetDeadline # the next read or write reports a closed connection
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        - (*github.com/spf13/pflag.FlagSet).MarkHidden # fails only for a flag that does not exist
        - (*github.com/spf13/cobra.Command).MarkFlagRequired
    errorlint:
      errorf: false # %v keeps an inner error out of the API on purpose
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      checks: [all, -ST1*, -QF1*] # faults and simplifications; shared taste is in CONTRIBUTING.md
  exclusions:
    presets:
      - std-error-handling # Close, Flush, Remove and printing

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
