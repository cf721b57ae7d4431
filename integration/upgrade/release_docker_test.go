//go:build docker

package upgrade

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"shoal/api"
	"shoal/api/route"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
	"shoal/manager/authz"
)

// The Makefile has the commits of the releases. Only the full tier builds those before the last.
const (
	level3Release = "1.0.0"
	level4Release = "1.1.0"
	lastRelease   = "1.2.0"
)

// releasedProgram returns the program of a release, which all tests share. Its directory also has examples/charts.
func releasedProgram(t testing.TB, version string) string {
	t.Helper()
	return tiertest.Prebuilt(t, "bin/releases/"+version+"/shoal")
}

// upgrade is a cluster that starts on a release.
type upgrade struct {
	*harness.Site
	t                 *testing.T
	released, current string // the two programs
	installed         string // symbolic link to the program that daemons start from
	managers          []*lab.Host
	worker            *lab.Host // the last host
	upgraded          map[*lab.Host]bool
	isFinalized       bool

	objects map[string]any // responses of the release, by path
	writes  int
}

func newReleasedCluster(t *testing.T, version string, hosts, managers int, perHost ...lab.HostConfig) *upgrade {
	u := &upgrade{
		t: t, released: releasedProgram(t, version), current: harness.ShoalBin(t),
		installed: filepath.Join(t.TempDir(), "shoal"), upgraded: map[*lab.Host]bool{}, objects: map[string]any{},
	}
	harness.Must(t, os.Symlink(u.released, u.installed))
	u.Site = harness.NewSiteOf(t, lab.Config{Hosts: hosts, Shoal: u.installed, DefaultEncryption: true, PerHost: perHost})
	u.managers = u.Hosts()[:managers]
	u.worker = u.Host(hosts)
	harness.Must(t, u.FormShoal(t.Context(), managers))
	u.AwaitReady(t, u.Host(1), hosts)
	return u
}

// cli runs a command line of one program against a host's daemon.
func (u *upgrade) cli(program string, h *lab.Host, line string, stdin ...string) string {
	u.t.Helper()
	out, err := h.RunInput(u.t.Context(), strings.Join(stdin, ""), append([]string{program, "-H", "unix://" + h.ShoalSocket()}, strings.Fields(line)...)...)
	harness.Must(u.t, err)
	return strings.TrimSpace(out)
}

// otherCLI returns the program that a host's daemon is not running, as long as that may write.
func (u *upgrade) otherCLI(h *lab.Host) string {
	if u.upgraded[h] && !u.isFinalized {
		return u.released
	}
	return u.current
}

// request decodes the response to a request. Identical writes share a request ID.
func (u *upgrade) request(h *lab.Host, method, path, body string, into any) {
	u.t.Helper()
	r, err := http.NewRequestWithContext(u.t.Context(), method, "http://shoal"+path, strings.NewReader(body))
	harness.Must(u.t, err)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(api.RequestHeader, "upgrade")
	authz.Caller{Role: route.Worker, Name: "ignored"}.SetHeader(r.Header) // neither version may pass this on
	response, err := u.API[h].HTTPClient().Do(r)
	harness.Must(u.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= http.StatusMultipleChoices {
		u.t.Fatalf("%s %s on %s: %s: %s %v", method, path, h.Name, response.Status, text, err)
	}
	harness.Must(u.t, json.Unmarshal(text, into))
}

// install selects the program from which daemons start.
func (u *upgrade) install(program string) {
	harness.Must(u.t, os.Remove(u.installed))
	harness.Must(u.t, os.Symlink(program, u.installed))
}

func (u *upgrade) swapDaemon(h *lab.Host, program string) {
	harness.Must(u.t, h.Daemon().Stop(u.t.Context()))
	u.install(program)
	harness.StartDaemon(u.t, h)
	u.upgraded[h] = program == u.current
}

// awaitHealthy waits for the daemons of hosts, and until every manager sees all nodes.
func (u *upgrade) awaitHealthy(hosts ...*lab.Host) {
	u.t.Helper()
	for _, h := range hosts {
		harness.WaitFor(u.t, h.Name+" to be healthy", func() (string, bool) {
			out, err := h.Shoal(u.t.Context(), "status")
			return fmt.Sprint(out, err), err == nil
		})
	}
	for _, via := range u.managers {
		u.AwaitReady(u.t, via, len(u.Hosts()))
	}
}

func (u *upgrade) finalize() {
	u.t.Helper()
	harness.Contains(u.t, u.cli(u.current, u.Host(1), "cluster finalize"), fmt.Sprint("feature level ", api.FeatureLevel))
	u.isFinalized = true
	harness.WaitFor(u.t, "the switch to the tunnel to end", func() (string, bool) {
		var cluster api.Swarm
		u.request(u.Host(1), http.MethodGet, "/swarm", "", &cluster)
		return "nodes are still switching", !cluster.SwitchingEncryption
	})
}

// startTimes lists the running containers of hosts with their start times.
func (u *upgrade) startTimes(hosts []*lab.Host) (all []string) {
	for _, h := range hosts {
		list, err := u.Engines[h].ContainerList(u.t.Context(), container.ListOptions{})
		harness.Must(u.t, err)
		for _, c := range list {
			details, err := u.Engines[h].ContainerInspect(u.t.Context(), c.ID)
			harness.Must(u.t, err)
			all = append(all, details.Name+" "+details.State.StartedAt)
		}
	}
	slices.Sort(all)
	return all
}

func (u *upgrade) awaitRoute(h *lab.Host, host, want string) {
	u.t.Helper()
	harness.WaitFor(u.t, host+" through "+h.Name, func() (string, bool) {
		out, err := h.Run(u.t.Context(), "curl", "-sS", "-m", "5", "-w", "status %{http_code}", "-H", "Host: "+host, "http://127.0.0.1/")
		return fmt.Sprint(out, err), strings.Contains(out, want)
	})
}
