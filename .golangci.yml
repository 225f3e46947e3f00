version: "2"

run:
  build-tags: [integration, long, samples]

linters:
  default: none # govet is left out, because "make vet" runs it
  enable:
    - bodyclose
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - gocritic
    - ineffassign
    - makezero
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unparam
    - unused
  settings:
    errcheck:
      exclude-functions:
        # Nobody is left to tell: the output of a tool, and what is closed after it failed or was read.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close
        - (net.Conn).Close
        - (*net.TCPConn).Close
    errorlint:
      comparison: false # io.EOF is compared as io.Reader returns it
      errorf: false # a cause may be told without being part of the contract
    gocritic:
      disabled-checks:
        - ifElseChain # a chain may read better than a switch
    misspell:
      ignore-rules: [versoin] # what a user types in the tests of suggestions
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: package-comments
        - name: exported
          arguments: [disableChecksOnConstants, disableChecksOnVariables, disableStutteringCheck]
        - name: error-naming
        - name: error-strings
        - name: context-as-argument
        - name: receiver-naming
        - name: unreachable-code
        - name: superfluous-else
        - name: increment-decrement
    staticcheck:
      checks:
        - all
        - -QF* # suggestions of style, not findings
        - -ST1000 # revive judges comments and names
        - -ST1020
        - -ST1021
        - -ST1022
        - -ST1003
        - -ST1013 # 404 is as clear as http.StatusNotFound
  exclusions:
    rules:
      - path: _test\.go
        linters: [errcheck, unparam, bodyclose]

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
