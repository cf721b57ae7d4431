//go:build docker

package compat

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// hosts is how many each lab has.
const hosts = 3

// side is one of the two clusters.
type side struct {
	name    string
	sockets []string
	env     map[string]string
	normal  *normal
}

// answer is what a side answers to a step.
type answer struct {
	out, err string
	code     int
	failure  error // there was no answer, or never the one waited for
}

// clients are the docker commands that are compared, by what their versions
// begin with.
func clients(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{"28": os.Getenv("DOCKER_BIN"), "20.10": "/usr/bin/docker"}
	if found["28"] == "" {
		found["28"] = "docker"
	}
	for version, path := range found {
		out, err := exec.CommandContext(t.Context(), path, "--version").Output()
		if err != nil || !strings.HasPrefix(string(out), "Docker version "+version+".") {
			t.Fatalf("%s should be the docker command %s, and says %q, %v: make docker gets both", path, version, out, err)
		}
	}
	return found
}

// TestDockerCommandsAnswerAsWithSwarm runs the tables with both clients, each
// on labs of its own, at the same time: most of it is waiting.
func TestDockerCommandsAnswerAsWithSwarm(t *testing.T) {
	steps := readTable(t, "testdata/[0-9]*.txt")
	judged(t, func(t *testing.T, live bool) []string {
		known := readDifferences(t, "testdata/differences.txt")
		var all sync.WaitGroup
		faults := map[string]*[]string{}
		for version, path := range clients(t) {
			of := &[]string{}
			faults[version] = of
			if version != "28" && !tiertest.Full() { // each client needs its own cluster
				continue
			}
			p := newPair(t, live, path)
			all.Go(func() { *of = p.compare(t, "docker-"+version, known, table(steps)) })
		}
		all.Wait()
		if !tiertest.Full() { // some known differences occur only with the older client
			return *faults["28"]
		}
		return append(slices.Concat(*faults["20.10"], *faults["28"]), unseen(known)...)
	})
}

// table is the program that carries out the steps of a table.
func table(steps []step) program {
	return func(t *testing.T, d *side) ([]heard, error) { return d.runAll(t.Context(), steps), nil }
}

// runAll carries out all steps, one after the other: they build on each other.
func (d *side) runAll(ctx context.Context, steps []step) []heard {
	var said []heard
	for _, s := range steps {
		said = append(said, d.normal.hear(s, d.run(ctx, s)))
	}
	return said
}

// run carries out a step, again and again when it waits for a condition.
func (d *side) run(ctx context.Context, s step) (a answer) {
	once := d.command
	if s.program == "" {
		once = d.request
	}
	failure := lab.WaitFor(ctx, harness.Patience, d.name+" to answer", func() (string, bool) {
		a = once(ctx, s)
		return fmt.Sprint(a.out, a.err, a.failure), a.failure == nil && (s.until == nil || s.until.MatchString(a.out+a.err))
	})
	a.failure = failure
	if s.save != "" {
		d.env[s.save] = strings.TrimSpace(a.out)
	}
	return a
}

// command runs a program, through a shell for its quotes and variables.
func (d *side) command(ctx context.Context, s step) answer {
	program := s.program
	if program == "docker" {
		program = "$DOCKER"
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", program+" -H unix://"+d.sockets[s.host-1]+" "+s.line)
	cmd.Env = append(os.Environ(), "DOCKER_CONFIG=/nonexistent", "DOCKER_CLI_HINTS=false", "COMPOSE_HTTP_TIMEOUT=600", "TZ=UTC")
	for name, value := range d.env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	var out, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return answer{failure: err}
	}
	return answer{out: out.String(), err: stderr.String(), code: cmd.ProcessState.ExitCode()}
}

// request makes an HTTP request; code is its status, out its body.
func (d *side) request(ctx context.Context, s step) answer {
	expand := func(name string) string { return d.env[name] }
	method, path, _ := strings.Cut(os.Expand(s.line, expand), " ")
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", d.sockets[s.host-1])
		},
	}}
	req, err := http.NewRequestWithContext(ctx, method, "http://docker"+path, strings.NewReader(os.Expand(s.body, expand)))
	if err != nil {
		return answer{failure: err}
	}
	if s.body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := client.Do(req)
	if err != nil {
		return answer{failure: err}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	header := "Content-Type: " + resp.Header.Get("Content-Type") + "\nSwarm: " + resp.Header.Get("Swarm")
	return answer{out: string(body), err: header, code: resp.StatusCode, failure: err}
}

// newPair builds the labs; they have no cluster yet. Of a Swarm that is not to
// be asked itself there is none.
func newPair(t *testing.T, live bool, docker string) *pair {
	t.Helper()
	web, bin := harness.WebBin(t), harness.ShoalBin(t)
	p := &pair{}
	if live {
		p.swarm = newSide(t, "swarm", build(t, bin, web), docker, (*lab.Host).DockerSocket)
	}
	l := build(t, bin, web)
	var daemons errgroup.Group
	for _, h := range l.Hosts() {
		daemons.Go(func() error { return h.StartDaemon(t.Context()) })
	}
	if err := daemons.Wait(); err != nil {
		t.Fatal(err)
	}
	p.shoal = newSide(t, "shoal", l, docker, (*lab.Host).ShoalSocket)
	return p
}

// addRegistry starts a registry with a password; REG is its address, LOGIN and
// WRONG are what docker login would leave of the right one and of another.
func (d *side) addRegistry(t *testing.T, l *lab.Lab) {
	t.Helper()
	reg, err := l.Host(1).StartRegistry(t.Context(), harness.RegUser, harness.RegHash)
	if err != nil {
		t.Fatal(err)
	}
	d.env["REG"] = reg.Addr
	for name, password := range map[string]string{"LOGIN": harness.RegPassword, "WRONG": harness.RegWrongPassword} {
		d.env[name] = t.TempDir()
		auth := base64.StdEncoding.EncodeToString([]byte(harness.RegUser + ":" + password))
		config := fmt.Sprintf(`{"auths":{%q:{"auth":%q}}}`, reg.Addr, auth)
		if err := os.WriteFile(filepath.Join(d.env[name], "config.json"), []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func build(t *testing.T, bin, web string) *lab.Lab {
	t.Helper()
	recordedOn := []lab.HostConfig{{Engine: "installed"}} // Swarm's responses differ between engines
	l := lab.ForTest(t, lab.Config{Hosts: hosts, Shoal: bin, PerHost: recordedOn, EngineArgs: []string{"--node-generic-resource", "gpu=2"}})
	if err := l.LoadImage(t.Context(), lab.WebImage("web:1", web)); err != nil {
		t.Fatal(err)
	}
	return l
}

func newSide(t *testing.T, name string, l *lab.Lab, docker string, socket func(*lab.Host) string) *side {
	t.Helper()
	d := &side{name: name, env: map[string]string{"BEGIN": strconv.FormatInt(time.Now().Unix(), 10), "DOCKER": docker}}
	version, err := l.Host(1).Docker(t.Context(), "version", "--format", "{{.Server.Version}}")
	if err != nil {
		t.Fatal(err)
	}
	known := []string{strings.TrimSpace(version), "ENGINE"}
	for i, h := range l.Hosts() {
		d.sockets = append(d.sockets, socket(h))
		d.env[fmt.Sprintf("ADDR%d", i+1)] = h.Addr
		known = append(known, h.Addr, fmt.Sprintf("ADDR%d", i+1))
	}
	d.normal = newNormal(append(known, l.Dir(), "LAB")...)
	d.addRegistry(t, l)
	return d
}
