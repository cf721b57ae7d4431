//go:build docker

package observer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	"shoal/api"
	"shoal/integration/harness"
)

// commandTimeout ends a command that hangs.
const commandTimeout = 4 * time.Minute

// stack is the application of one seed, with its user's directory and its clients.
type stack struct {
	*site
	name         string
	dir          string
	databasePort int
	client       *client
	traffic      traffic
	rows         *rowWriter
}

// newStack prepares a stack that is removed when the test ends.
func newStack(t *testing.T, on *site, seed, databasePort int) *stack {
	t.Helper()
	s := &stack{
		site: on, name: fmt.Sprint("seed", seed), dir: t.TempDir(),
		databasePort: databasePort, client: newClient(on.downloadChecksum),
	}
	t.Cleanup(func() { s.remove(t) })
	s.rows = startRowWriter(t, s.proxies[0], databasePort)
	return s
}

func (s *stack) remove(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), commandTimeout)
	defer cancel()
	s.client.keptAlive.CloseIdleConnections()
	if t.Failed() {
		s.logState(ctx, t)
	}
	if _, err := s.Host(1).Shoal(ctx, "stack", "rm", "--detach", s.name); err != nil {
		t.Error(err)
	}
}

// logState prints shoal's own view, which helps to explain a failure but decides no verdict.
func (s *stack) logState(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, command := range []string{"stack history", "stack ps --no-trunc", "stack logs --tail 10"} {
		out, err := s.Host(1).Shoal(ctx, append(strings.Fields(command), s.name)...)
		t.Logf("shoal %s: error %v\n%s", command, err, out)
	}
}

// writeFiles edits the user's files in place. Every lab host has their paths.
func (s *stack) writeFiles(t *testing.T, r release) {
	t.Helper()
	values := struct {
		release
		Download     string
		DatabasePort int
	}{release: r, Download: s.downloadFile, DatabasePort: s.databasePort}
	templates, err := template.ParseGlob("testdata/*")
	harness.Must(t, err)
	for _, name := range []string{"compose.yaml.tmpl", "nginx.conf.tmpl", "server.py"} {
		var content bytes.Buffer
		harness.Must(t, templates.ExecuteTemplate(&content, name, values))
		harness.Must(t, os.WriteFile(filepath.Join(s.dir, strings.TrimSuffix(name, ".tmpl")), content.Bytes(), 0o644))
	}
}

// run runs a step's command in the user's directory.
func (s *stack) run(t *testing.T, planned step) (output string, exitCode int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	h := s.manager(planned)
	argv := []string{"sh", "-ec", `cd "$0"; exec "$@" 2>&1`, s.dir, s.shoalBin, "-H", "unix://" + h.ShoalSocket()}
	for _, arg := range planned.command {
		argv = append(argv, strings.ReplaceAll(arg, stackPlaceholder, s.name))
	}
	output, err := h.Run(ctx, argv...)
	return output, exitCodeOf(ctx, t, err, output)
}

// exitCodeOf ends the test unless the command has exited before its context ended.
func exitCodeOf(ctx context.Context, t *testing.T, err error, output string) int {
	t.Helper()
	if err == nil {
		return 0
	}
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	if !hasExited || ctx.Err() != nil {
		t.Fatalf("the command did not return in time: %v\n%s", err, output)
	}
	return exit.ExitCode()
}

// observe takes a step. It returns the command's output only for the report of a failure.
func (s *stack) observe(t *testing.T, planned step) (o observation, output string) {
	t.Helper()
	if planned.files != nil {
		s.writeFiles(t, *planned.files)
	}
	o = observation{step: planned, began: time.Now()}
	output, o.exitCode = s.run(t, planned)
	o.returned = time.Now()
	o.visits = s.visitAll(t.Context(), planned.after)
	o.requests = s.traffic.collect(t)
	o.rowsErr = s.rows.check(t.Context())
	o.problems = slices.DeleteFunc(listProblems(t, s.manager(planned)), func(p api.Problem) bool { return p.Stack != s.name })
	return o, output
}

// judge takes a step, and ends the test if a verdict fails: the later steps assume its planned result.
func (s *stack) judge(t *testing.T, number int, planned step) {
	t.Helper()
	o, output := s.observe(t, planned)
	took := o.returned.Sub(o.began)
	t.Logf("%d. %s on h%d at %s: exit code %d after %.1fs, %d requests",
		number, o.name, o.host, clock(o.began), o.exitCode, took.Seconds(), len(o.requests))
	o.judge(t)
	if t.Failed() {
		t.Fatalf("shoal %s returned at %s, and printed:\n%s", strings.Join(o.command, " "), clock(o.returned), output)
	}
}
