version: "2"

run:
  build-tags: [hashicorpmetrics, docker]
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
    - depguard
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
    # The layers, as internal/repotest has them too; here an editor shows them.
    depguard:
      rules:
        worker:
          files: ["**/worker/**"]
          deny:
            - {pkg: shoal/manager, desc: a worker runs where no manager does}
            - {pkg: shoal/raftstore, desc: "a worker knows assignments, not the cluster's state"}
        manager:
          files: ["**/manager/**", "!$test"]
          deny:
            - {pkg: shoal/worker/engine, desc: a manager does not touch Docker}
            - {pkg: shoal/worker/executor, desc: manager and worker share the wire types only}
            - {pkg: shoal/worker/session, desc: manager and worker share the wire types only}
        loops:
          files: ["**/manager/orchestrator/**", "**/manager/allocator/**", "**/manager/scheduler/**", "**/manager/dispatcher/**", "**/manager/reaper/**"]
          deny:
            - {pkg: shoal/manager/api, desc: a loop does not know the doors}
            - {pkg: shoal/manager/ca, desc: a loop does not know the doors}
            - {pkg: shoal/raftstore$, desc: "a loop declares the Store that it needs, so that it can be tested on any"}
        scheduler:
          files: ["**/manager/scheduler/**"]
          deny:
            - {pkg: shoal/manager/orchestrator, desc: loops meet in the store}
            - {pkg: shoal/manager/dispatcher, desc: loops meet in the store}
        orchestrator:
          files: ["**/manager/orchestrator/**"]
          deny:
            - {pkg: shoal/manager/scheduler, desc: loops meet in the store}
            - {pkg: shoal/manager/dispatcher, desc: loops meet in the store}
        dispatcher:
          files: ["**/manager/dispatcher/**"]
          deny:
            - {pkg: shoal/manager/scheduler, desc: loops meet in the store}
            - {pkg: shoal/manager/orchestrator, desc: loops meet in the store}
        domain:
          files: ["**/raftstore/state/**", "!**/statetest/**", "!$test"]
          list-mode: lax
          allow: [net/netip] # values without any I/O: addresses are part of the state
          deny:
            - {pkg: os, desc: the domain is pure}
            - {pkg: net, desc: the domain is pure}
            - {pkg: log/slog, desc: the domain is pure}
            - {pkg: math/rand, desc: the domain is pure}
            - {pkg: crypto/rand, desc: the domain is pure}
        store-below-doors:
          files: ["**/raftstore/**", "**/gossip/**"]
          deny: &doors
            - {pkg: shoal/manager, desc: imports point down}
            - {pkg: shoal/worker, desc: imports point down}
            - {pkg: shoal/cli, desc: imports point down}
            - {pkg: shoal/internal/node, desc: imports point down}
        overlay-below-doors:
          files: ["**/overlay/**"]
          list-mode: lax
          allow: [shoal/worker/assignment] # of the domain, a layer below: it says what a node's data plane has to be
          deny: *doors
        raft:
          files: ["!**/raftstore/**", "!**/integration/**", "!$test"]
          deny:
            - {pkg: github.com/hashicorp/raft, desc: raft lives in raftstore}
            - {pkg: go.etcd.io/bbolt, desc: bolt lives in raftstore}
        memberlist:
          files: ["!**/gossip/**", "!**/integration/**"]
          deny:
            - {pkg: github.com/hashicorp/memberlist, desc: memberlist lives in gossip}
        docker-client:
          files: ["!**/worker/engine/**", "!**/cli/**", "!**/integration/**"]
          deny:
            - {pkg: github.com/docker/docker/client, desc: "the Docker client lives in worker/engine, and in cli as a caller of our own API"}
        command-line:
          files: ["!**/cli/**"]
          deny:
            - {pkg: github.com/urfave/cli, desc: urfave/cli lives in cli}
            - {pkg: github.com/docker/cli, desc: docker's command line lives in cli}
        everywhere:
          files: ["$all"]
          deny:
            - {pkg: log$, desc: log with log/slog}
            - {pkg: github.com/pkg/errors, desc: "fmt.Errorf with %w, and errdefs kinds"}
            - {pkg: github.com/stretchr/testify, desc: plain Go and go-cmp}
            - {pkg: github.com/sirupsen/logrus, desc: log with log/slog}
  exclusions:
    rules:
      # time and chance are forbidden in pure code only
      - {path-except: '(raftstore/state/[^/]+\.go|/plan\.go)$', linters: [forbidigo], text: pure code}
      - {path: '_test\.go$', linters: [forbidigo], text: (pure code|wait for a condition|only cli prints)}
      - {path: '(^main\.go|^cli/|^examples/|^integration/lab/shoallab/)', linters: [forbidigo], text: (only cli prints|only main exits)}
      - {path: '_test\.go$', linters: [funlen, gocognit, errcheck, gochecknoglobals, unparam, bodyclose, durationcheck, dupword]}
      # a law of internal/repotest wants a reason for each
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
