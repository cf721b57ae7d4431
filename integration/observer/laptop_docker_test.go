//go:build docker

package observer

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api"
	"shoal/integration/guide"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/acmetest"
)

const sshPort = 22

// journey is a user with a laptop and rented hosts. After the hosts have booted, only the laptop's
// commands, requests to ports 80 and 443, and the power switch reach them.
type journey struct {
	laptop lab.Laptop
	hosts  []*lab.Host
	// spare is rented when all hosts are lost, and is then the only one in hosts.
	spare *lab.Host
	lost  []*lab.Host

	// These are on the internet.
	authority         *acmetest.Authority
	roots             *x509.CertPool
	repository        harness.Repository
	gitURL, gitCAFile string
	webhook           *slowWebhook
	s3URL             string

	shop    *catalog
	version int // of the shop's code on the laptop
}

func newJourney(t *testing.T, hostCount int) *journey {
	t.Helper()
	l := lab.ForTest(t, lab.Config{Hosts: hostCount + 2, NoEngines: true, PerHost: make([]lab.HostConfig, hostCount+2)})
	laptop, err := lab.NewLaptop(t.Context(), l.Host(hostCount+1))
	harness.Must(t, err)
	j := &journey{
		laptop: laptop, hosts: l.Hosts()[:hostCount], spare: l.Host(hostCount + 2), roots: x509.NewCertPool(),
		repository: harness.NewRepository(t), webhook: startSlowWebhook(t, l), version: 1,
	}
	entry := l.Host(hostCount).Addr // in DNS for all names
	var boots errgroup.Group
	for _, h := range j.hosts {
		boots.Go(func() error { return bootServer(t.Context(), h, laptop.PublicKey, entry) })
	}
	harness.Available(t, boots.Wait())
	t.Cleanup(func() {
		if t.Failed() {
			j.logState(t)
		}
	})
	j.authority = acmetest.Start(t, acmetest.Config{
		IP: l.GatewayAddr(), HTTPPort: 80, Lifetime: 90 * 24 * time.Hour,
		Lookup: func(string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(entry)} },
	})
	j.roots.AppendCertsFromPEM(j.authority.Root)
	j.gitURL, j.gitCAFile = (&harness.Site{Lab: l}).ServeTLS(t, j.repository.Handler(t, ""))
	j.s3URL, _ = (&harness.Site{Lab: l}).StartS3(t)
	j.shop = newCatalog(t, shopDomain, j.roots)
	return j
}

// bootServer prepares a host whose firewall admits only SSH, and rejects the sixth connection in 30 seconds.
func bootServer(ctx context.Context, h *lab.Host, publicKey, entry string) error {
	if err := h.KeepSystem(ctx); err != nil {
		return err
	}
	if err := h.EnableFirewallWith(ctx, lab.UFW); err != nil {
		return err
	}
	system, err := h.BootSystemd(ctx)
	if err != nil {
		return err
	}
	if err := system.StartSSH(ctx, publicKey, sshPort); err != nil {
		return err
	}
	record := strings.Join([]string{entry, shopDomain, stagingDomain, newsDomain, wwwDomain}, " ")
	if _, err := system.Shell(ctx, "ufw limit ssh; echo "+record+" >>/etc/hosts"); err != nil {
		return err
	}
	for ref, files := range map[string]debian.RootFS{"postgres:17": debian.PostgreSQL(), "python:3.13-slim": debian.Flask()} {
		if err := guide.BuildStandIn(ctx, h, ref, files); err != nil {
			return err
		}
	}
	return nil
}

// runningHosts returns those that have power.
func (j *journey) runningHosts() []*lab.Host {
	return slices.DeleteFunc(slices.Clone(j.hosts), func(h *lab.Host) bool { return !h.On() })
}

// logState helps to explain a failure, and decides no verdict.
func (j *journey) logState(t *testing.T) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	for _, h := range j.runningHosts() {
		out, err := lab.System{Host: h}.Shell(ctx, "journalctl --output short-precise >"+filepath.Join(h.Dir, "daemon.log"))
		if err != nil {
			t.Log(out, err)
		}
	}
	for _, command := range []string{"problems", "route ls", "git ls", "stack ps --no-trunc shop", "stack logs --timestamps --tail 10 shop"} {
		out, _ := j.laptop.Shell(ctx, "timeout 20 shoal "+command) // the output has the error
		t.Logf("$ shoal %s\n%s", command, out)
	}
}

// try runs a script on the laptop.
func (j *journey) try(t *testing.T, script string) (output string, exitCode int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*commandTimeout)
	defer cancel()
	output, err := j.laptop.Shell(ctx, script)
	return output, exitCodeOf(ctx, t, err, output)
}

// run runs a script that must succeed and print each of want.
func (j *journey) run(t *testing.T, script string, want ...string) string {
	t.Helper()
	began := time.Now()
	output, exitCode := j.try(t, script)
	t.Logf("$ %.200s # at %s, for %.1fs\n%s", script, clock(began), time.Since(began).Seconds(), output)
	if exitCode != 0 {
		t.Fatalf("the exit code is %d", exitCode)
	}
	harness.Contains(t, output, want...)
	return output
}

// save writes a file on the laptop.
func (j *journey) save(t *testing.T, path string, lines ...string) {
	t.Helper()
	_, err := j.laptop.Shell(t.Context(), `printf '%s\n' `+harness.Quoted(strings.Join(lines, "\n"))+" >"+path)
	harness.Must(t, err)
}

// problems fails the test if the command cannot reach the cluster.
func (j *journey) problems(t *testing.T) (problems []api.Problem) {
	t.Helper()
	output, _ := j.try(t, "shoal problems -o json 2>stderr || cat stderr")
	if err := json.NewDecoder(strings.NewReader(output)).Decode(&problems); err != nil {
		t.Fatalf("shoal problems: %v\n%s", err, output)
	}
	return onlyFaults(problems)
}

// judge runs a command in the shop's directory, and applies the observer's verdicts to it.
func (j *journey) judge(t *testing.T, command string, clients *traffic) (output string) {
	t.Helper()
	return j.judgeStep(t, step{name: command, after: release{App: service{Version: j.version}}}, clients)
}

// judgeStep takes the name of the step as its command.
func (j *journey) judgeStep(t *testing.T, planned step, clients *traffic) (output string) {
	t.Helper()
	command := planned.name
	o := observation{step: planned, began: time.Now()}
	output, o.exitCode = j.try(t, "cd shop; "+command)
	o.returned = time.Now()
	o.visits = j.shop.visit(t.Context(), j.runningHosts())
	o.requests = clients.collect(t)
	o.rowsErr = j.shop.check(t.Context(), j.runningHosts()[0])
	o.problems = slices.DeleteFunc(j.problems(t), func(p api.Problem) bool { return p.Stack != "shop" })
	var longest time.Duration
	for _, r := range o.requests {
		longest = max(longest, r.ended.Sub(r.began))
	}
	t.Logf("$ %s # at %s, for %.1fs; the longest of %d requests took %.1fs\n%s",
		command, clock(o.began), o.returned.Sub(o.began).Seconds(), len(o.requests), longest.Seconds(), output)
	o.judge(t)
	return output
}

// awaitPage waits until every running host serves a text over HTTPS.
func (j *journey) awaitPage(t *testing.T, domain, text string) {
	t.Helper()
	c := newHTTPSClient(domain, j.roots)
	for _, h := range j.runningHosts() {
		to := target{proxy: h, host: domain}
		harness.WaitFor(t, to.String(), func() (string, bool) {
			v := c.visit(t.Context(), []visit{{to: to, path: "/"}})[0]
			return fmt.Sprint(v.got, v.err), v.got.status == http.StatusOK && strings.Contains(v.got.body, text)
		})
	}
}
