//go:build docker

package observer

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/integration/harness"
	"shoal/internal/backoff"
	"shoal/internal/test/tiertest"
)

const guardedFile = `
services:
  web:
    image: lab/python:debian
    init: true
    command: [python3, /guarded.py]
    environment: {MODE: %s}
    mem_limit: 64m
    x-route: %s.test:8000,tls=off%s
    volumes: ["./guarded.py:/guarded.py:ro"%s]
    deploy: {%s}
    ports: [%s]
volumes: {data: }
`

// guardCase releases testdata/guarded.py in one mode after another.
type guardCase struct {
	from, to                       string
	options, mounts, deploy, ports string // parts of guardedFile
	updatesService                 bool
	hasClients                     bool
	isInShortRun                   bool
	// failure is part of the error, or "" if the release is good.
	failure string
	problem notify.Kind
}

// Package release has the whole table in virtual time. These cases need the nodes' and the proxies' part of it.
var guardCases = map[string]guardCase{
	"errors":    {from: "good", to: "errors", deploy: "update_config: {delay: 1s}", updatesService: true, isInShortRun: true, failure: "GET errors.test/ gets the status 500"},
	"hang":      {from: "good", to: "hang", options: ",port_check=10s", failure: "GET hang.test/ gets no response"},
	"bluegreen": {from: "good", to: "checkout", deploy: "update_config: {x-blue-green: {}}", hasClients: true, isInShortRun: true, failure: "requests failed"},
	"port":      {from: "good", to: "local-port", ports: `"19000:9000"`, failure: "stop publishing the port"},
	"replicas":  {from: "good", to: "better", mounts: `, "data:/data"`, deploy: "replicas: 2"},
	"warmup":    {from: "initialize", to: "warm-up", mounts: `, "data:/data"`},
	"coldstart": {from: "warm-up", to: "errors", failure: "gets the status 500"},
	"repair":    {from: "errors", to: "lose-child", problem: notify.OutOfMemory},
}

func (s *site) checkGuards(t *testing.T) {
	var cases sync.WaitGroup
	for name, c := range guardCases {
		if !c.isInShortRun && !tiertest.Full() {
			continue
		}
		cases.Go(func() {
			t.Run(name, func(t *testing.T) {
				guarded := &stack{site: s, name: name, dir: t.TempDir(), client: newClient(0)}
				t.Cleanup(func() { guarded.remove(t) })
				c.check(t, guarded)
			})
		})
	}
	cases.Wait()
}

func (c guardCase) release(t *testing.T, s *stack, mode string) (output string, exitCode int) {
	t.Helper()
	if c.updatesService && mode == c.to {
		return s.run(t, step{host: 1, command: []string{"service", "update", "--env-add", "MODE=" + mode, "STACK_web"}})
	}
	program, err := os.ReadFile("testdata/guarded.py")
	harness.Must(t, err)
	harness.Must(t, os.WriteFile(filepath.Join(s.dir, "guarded.py"), program, 0o644))
	harness.Must(t, os.WriteFile(filepath.Join(s.dir, "compose.yaml"), fmt.Appendf(nil, guardedFile, mode, s.name, c.options, c.mounts, c.deploy, c.ports), 0o644))
	return s.run(t, step{host: 1, command: deployCommand()})
}

func (c guardCase) check(t *testing.T, s *stack) {
	output, exitCode := c.release(t, s, c.from)
	if warns := strings.Contains(output, "runs, but"); exitCode != 0 || warns != (c.from == "errors") {
		t.Fatalf("the first deploy exited with %d:\n%s", exitCode, output)
	}
	to := target{proxy: s.proxies[0], host: s.name + ".test"}
	if c.hasClients {
		s.startShopping(t, to)
	}
	output, exitCode = c.release(t, s, c.to)
	t.Log(output)
	want := c.to
	if c.failure != "" {
		want = c.from
		harness.Contains(t, output, c.failure)
	}
	if c.failure != "" && c.ports == "" {
		harness.Contains(t, output, "port_check")
	}
	got, err := s.client.fetch(t.Context(), to, "/checkout", nil)
	if err != nil || got.status != http.StatusOK || got.version != want || (exitCode == 0) != (c.failure == "") {
		t.Errorf("after exit code %d: got %s, error %v; want version %s", exitCode, got, err, want)
	}
	if c.problem != "" {
		harness.WaitFor(t, string(c.problem), func() (string, bool) {
			listed := listProblems(t, s.Host(1))
			return fmt.Sprint(listed), slices.ContainsFunc(listed, func(p api.Problem) bool { return p.Kind == c.problem && p.Stack == s.name })
		})
	}
}

// startShopping returns once the proxy has counted enough requests for a baseline.
func (s *stack) startShopping(t *testing.T, to target) {
	t.Helper()
	const baselineRequests = 60
	shop := func(ctx context.Context) error {
		_, _ = s.client.fetch(ctx, to, "/checkout", nil) // the proxy counts the result
		return backoff.Pause(ctx, 100*time.Millisecond)
	}
	for range baselineRequests {
		harness.Must(t, shop(t.Context()))
	}
	var client sync.WaitGroup
	t.Cleanup(client.Wait)
	client.Go(func() {
		for err := error(nil); err == nil; {
			err = shop(t.Context())
		}
	})
}
