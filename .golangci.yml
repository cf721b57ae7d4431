version: "2"

run:
  build-tags: [docker]
  allow-serial-runners: true

# Each linter is on for a reason; what has no reason is off.
linters:
  default: none
  enable:
    # faults
    - errcheck
    - govet
    - staticcheck
    - ineffassign
    - unused
    - errorlint # errors are wrapped with %w, and asked with errors.Is and As
    - exhaustive # a new task state must be thought of in every switch
    - fatcontext
    - bodyclose
    - durationcheck
    - nilnesserr
    # the house
    - forbidigo
    - gochecknoinits
    - gochecknoglobals
    # how it reads
    - revive
    - funlen
    - gocognit
    - godot
    - misspell
    - dupword
    - modernize
    - unconvert
    - unparam
    - sloglint
    - thelper
    - usetesting
    - nolintlint # every exception explains itself
  settings:
    govet:
      enable: [nilness, copylocks, lostcancel]
    exhaustive:
      default-signifies-exhaustive: true
    funlen:
      lines: 80
      statements: -1
      ignore-comments: true
    gocognit:
      min-complexity: 20
    nolintlint:
      require-explanation: true
      require-specific: true
    sloglint:
      static-msg: true
      kv-only: true
      no-global: ""
    thelper: # bubbles are functions of a t too, so the first line is free
      test: {begin: false}
      benchmark: {begin: false}
      fuzz: {begin: false}
      tb: {begin: false, name: false}
    godot:
      scope: declarations
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*os.Root).Close
        - (*io.PipeReader).Close
        - (*io.PipeWriter).CloseWithError
        - (*shoal/internal/limit.Connection).Close
        - (*crypto/tls.Conn).Close
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: context-as-argument
        - name: error-strings
        - name: indent-error-flow
        - name: receiver-naming
        - name: file-length-limit
          arguments: [{max: 500}]
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|After)$
          msg: pure code takes now from its caller
        - pattern: ^rand\.
          msg: pure code has no chance
        - pattern: ^time\.Sleep$
          msg: wait for a condition
        - pattern: ^fmt\.Print
          msg: only cli prints; log with slog
        - pattern: ^os\.Exit$
          msg: only main exits; return an error
  exclusions:
    rules:
      # time and chance are forbidden in pure code only
      - {path-except: '(raftstore/state/[^/]+\.go|/plan\.go)$', linters: [forbidigo], text: pure code}
      - {path: '_test\.go$', linters: [forbidigo], text: (pure code|wait for a condition|only cli prints)}
      - {path: '(^main\.go|^cli/|^examples/|^internal/(install|test/testwatch|test/testcpu)/|^packaging/licenses/|^integration/lab/(shoallab|loopcsi)/)', linters: [forbidigo], text: (only cli prints|only main exits)}
      - {path: '(_test\.go$|^integration/harness/)', linters: [funlen, gocognit, errcheck, gochecknoglobals, unparam, bodyclose, durationcheck, dupword]}
      - {source: '= lazyregexp\.New\(', linters: [gochecknoglobals]} # as for regexp.MustCompile
      # a law of internal/test/repotest wants a reason for each
      - {path: '_test\.go$', linters: [nolintlint], text: unused for linter "forbidigo"}
      - {path: ^examples/, linters: [staticcheck], text: error strings should not end} # a usage is several lines
      # what they do is told at state.Object
      - {path: raftstore/state/, linters: [revive], text: exported method .*\.(Kind|Key) }

formatters:
  enable: [gofumpt, goimports]
  settings:
    gofumpt: {module-path: shoal, extra: {group-params: true, clothe-returns: true}}
    goimports: {local-prefixes: [shoal]}

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
