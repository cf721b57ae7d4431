//go:build docker

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/route"
	"shoal/api/stackspec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/load"
	"shoal/internal/tiertest"
	"shoal/manager/authz"
)

// upgrade is a cluster of three managers and a worker that starts on the level 1 release.
type upgrade struct {
	*harness.Site
	t                 *testing.T
	released, current string // the two programs
	installed         string // symbolic link to the program that daemons start from
	managers          []*lab.Host
	worker            *lab.Host
	upgraded          map[*lab.Host]bool

	objects map[string]any // responses of the release, by path
	writes  int
	backup  string
}

// The upgrade tests do not run in parallel: other labs can starve the load
// generator until its requests time out.
func TestUpgradeManagersFirst(t *testing.T) {
	tiertest.FullOnly(t)
	u := newUpgrade(t)
	u.underTraffic(u.upgradeManagers, u.upgradeWorker)
	u.finalize()
	u.restoreBackup()
}

func TestUpgradeWorkersFirst(t *testing.T) {
	tiertest.FullOnly(t)
	u := newUpgrade(t)
	u.underTraffic(u.upgradeWorker, u.upgradeManagers)
	u.finalize()
	u.restoreBackup()
}

func newUpgrade(t *testing.T) *upgrade {
	dir := t.TempDir()
	u := &upgrade{
		t: t, released: releasedProgram(t, level1Release), current: harness.ShoalBin(t),
		installed: filepath.Join(dir, "shoal"), backup: filepath.Join(dir, "backup"),
		upgraded: map[*lab.Host]bool{}, objects: map[string]any{},
	}
	harness.Must(t, os.Symlink(u.released, u.installed))
	// The release does not support every engine that this version does.
	u.Site = harness.NewSiteOf(t, lab.Config{Hosts: 4, Shoal: u.installed, PerHost: slices.Repeat([]lab.HostConfig{{Engine: "installed"}}, 4)})
	u.managers, u.worker = u.Hosts()[:3], u.Host(4)
	harness.Must(t, u.FormShoal(t.Context(), 3))
	u.AwaitReady(t, u.Host(1), 4)
	u.createObjects()
	harness.Must(t, os.WriteFile(u.backup+".key", []byte(u.cli(u.released, u.Host(1), "backup --show-key")), 0o600))
	u.cli(u.released, u.Host(1), "backup "+u.backup)
	t.Log("the release is running")
	return u
}

// cli runs a command line of one program against a host's daemon.
func (u *upgrade) cli(program string, h *lab.Host, line string, stdin ...string) string {
	u.t.Helper()
	out, err := h.RunInput(u.t.Context(), strings.Join(stdin, ""), append([]string{program, "-H", "unix://" + h.ShoalSocket()}, strings.Fields(line)...)...)
	harness.Must(u.t, err)
	return strings.TrimSpace(out)
}

// otherCLI returns the program that a host's daemon is not running.
func (u *upgrade) otherCLI(h *lab.Host) string {
	if u.upgraded[h] {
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

// createOnce conflicts with its own config if the stored request outcome is lost.
func (u *upgrade) createOnce(h *lab.Host) {
	u.request(h, http.MethodPost, "/configs/create", `{"Name":"settings","Data":"YQ=="}`, new(any))
}

// upgradeStack returns a Compose file. The label changes it without replacing tasks.
func upgradeStack(label int) string {
	return fmt.Sprintf(`services: {app: {image: %q, deploy: {labels: {step: "%d"}, replicas: 0}}}`, harness.Image, label)
}

// createObjects creates every kind of object that the release can store.
func (u *upgrade) createObjects() {
	h := u.Host(1)
	run := func(line string, stdin ...string) { u.cli(u.released, h, line, stdin...) }
	run("stack deploy -d --resolve-image never -c - shop", upgradeStack(1))
	run("stack deploy -d --resolve-image never -c - shop", upgradeStack(2))
	run("network create --attachable front")
	run("secret create password -", "first")
	run("secret set -d password -", "second")
	u.createOnce(h)
	run("node update --label-add zone=a " + u.worker.Name)
	u.CreateService(u.t, "web", "--mode global --network front -p 8080:8080 --secret password --config settings --shm-size 32m --mount type=volume,src=data,dst=/data")
	run("service create -d --no-resolve-image --name job --mode replicated-job " + harness.Image + " exit 0")
	harness.Docker(u.t, u.worker, "run", "-d", "--name", "standalone", "--network", "front", harness.Image)
	run("network create --attachable back")
	harness.Docker(u.t, u.worker, "run", "-d", "--name", "unrelated", "--network", "back", harness.Image)
	u.Converged(u.t, h, "web", 4)
	harness.WaitFor(u.t, "the job to complete", func() (string, bool) {
		out := u.cli(u.released, h, "service ps job")
		return out, strings.Count(out, "Complete") == 2 // desired and current state
	})
	harness.WaitFor(u.t, "the stack to be deployed", func() (string, bool) {
		var stack stackspec.Stack
		u.request(h, http.MethodGet, "/shoal/v1/stacks/shop", "", &stack)
		return string(stack.Phase), stack.Phase == stackspec.Deployed
	})
	for _, path := range []string{
		"/swarm", "/nodes/" + u.NodeID(u.t, u.worker), "/services", "/tasks", "/networks?filters=" + url.QueryEscape(`{"scope":["swarm"]}`), "/secrets", "/configs",
		"/shoal/v1/secrets/password/versions", "/shoal/v1/services/shop_app/revisions", "/shoal/v1/stacks/shop",
		"/shoal/v1/stacks/shop/revisions", "/shoal/v1/attachments", "/shoal/v1/audit?last=10000",
	} {
		var response any
		u.request(h, http.MethodGet, path, "", &response)
		u.objects[path] = response
	}
}

// checkObjects verifies that everything the release reported is still there.
func (u *upgrade) checkObjects(h *lab.Host, except ...string) {
	u.t.Helper()
	for path, want := range u.objects {
		var got any
		u.request(h, http.MethodGet, path, "", &got)
		if !includesJSON(got, want, append(except, "UpdatedAt", "Index")) {
			u.t.Errorf("%s on %s:\n got %v\nwant %v", path, h.Name, got, want)
		}
	}
	u.createOnce(h)
}

// includesJSON reports whether got has all fields and list items of want, apart from the ignored fields.
func includesJSON(got, want any, ignored []string) bool {
	switch want := want.(type) {
	case map[string]any:
		fields, _ := got.(map[string]any)
		for key, value := range want {
			if !slices.Contains(ignored, key) && !includesJSON(fields[key], value, ignored) {
				return false
			}
		}
		return true
	case []any:
		items, _ := got.([]any)
		return !slices.ContainsFunc(want, func(w any) bool {
			if addr, _ := w.(string); strings.HasSuffix(addr, "/64") {
				return false // tasks no longer list an IPv6 address on an IPv4 ingress network
			}
			return !slices.ContainsFunc(items, func(g any) bool { return includesJSON(g, w, ignored) })
		})
	}
	return got == want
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

// underTraffic runs steps, and fails if a request is lost or a container restarts.
func (u *upgrade) underTraffic(steps ...func()) {
	before, stop := u.startTimes(u.Hosts()), u.StartLoad(u.t, 50)
	stopOverlay := u.overlayTraffic()
	for _, step := range steps {
		step()
	}
	for _, report := range []load.Report{stop(), stopOverlay()} {
		u.t.Log(harness.DescribeLoad(report))
		if report.Failed > 0 || report.Sent == 0 {
			u.t.Errorf("%d of %d requests failed", report.Failed, report.Sent)
		}
	}
	if after := u.startTimes(u.Hosts()); !slices.Equal(before, after) {
		u.t.Errorf("containers changed from %v to %v", before, after)
	}
}

// overlayTraffic sends requests from the worker's task to the virtual IP and the standalone container.
func (u *upgrade) overlayTraffic() (stop func() load.Report) {
	from := u.TaskNamespace(u.t, u.worker, "web")
	cfg := load.Config{Rate: 25, KeepAlive: 0.5, Timeout: 10 * time.Second}
	byName, err := from.Resolve(u.t.Context(), "standalone") // an address on the gateway network
	harness.Must(u.t, err)
	for _, addr := range []string{u.VIP(u.t, "web", "front"), byName[0]} {
		cfg.URLs = append(cfg.URLs, "http://"+harness.At(addr, 8080))
	}
	cfg.DialContext = func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		err = from.Do(func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, addr)
			return err
		})
		return conn, err
	}
	ctx, cancel := context.WithCancel(u.t.Context())
	done := make(chan load.Report, 1)
	go func() {
		report, _ := load.Run(ctx, cfg) // an error shows as a report without requests
		done <- report
	}()
	return func() load.Report {
		cancel()
		return <-done
	}
}

func (u *upgrade) swapDaemon(h *lab.Host, program string) {
	harness.Must(u.t, h.Daemon().Stop(u.t.Context()))
	harness.Must(u.t, os.Remove(u.installed))
	harness.Must(u.t, os.Symlink(program, u.installed))
	harness.StartDaemon(u.t, h)
	u.upgraded[h] = program == u.current
}

// restart replaces a host's daemon and checks the resulting cluster.
func (u *upgrade) restart(h *lab.Host, program string) {
	u.swapDaemon(h, program)
	for _, h := range u.Hosts() {
		harness.WaitFor(u.t, h.Name+" to be healthy", func() (string, bool) {
			out, err := h.Shoal(u.t.Context(), "status")
			return fmt.Sprint(out, err), err == nil
		})
	}
	u.AwaitReady(u.t, u.Host(1), 4)
	// The release has no standby DNS process, so names resolve only once the new daemon serves them.
	u.TaskNamespace(u.t, h, "web").Resolves(u.t, "web", u.VIP(u.t, "web", "front"))
	leader := u.Leader(u.t, u.Host(1))
	u.t.Logf("restarted %s (upgraded: %t); the leader is %s (upgraded: %t)", h.Name, u.upgraded[h], leader.Name, u.upgraded[leader])
	for _, via := range u.managers {
		u.checkWrites(via)
		u.checkObjects(via)
	}
}

func (u *upgrade) upgradeWorker() {
	u.restart(u.worker, u.current)
	if !u.upgraded[u.Host(1)] {
		u.checkCommands(u.Host(1))
	}
	// A new container on the old overlay reaches others by name; one on another overlay is isolated.
	harness.Docker(u.t, u.worker, "run", "--rm", "--network", "front", harness.Image, "get", "http://standalone:8080/")
	unrelated := u.ContainerNamespace(u.t, u.worker, "unrelated").Addrs(u.t, "eth0")[0]
	if page, _ := u.TaskNamespace(u.t, u.worker, "web").Get(harness.At(unrelated, 8080)); page != "" {
		u.t.Errorf("a task reaches a container of another network at %s", unrelated)
	}
}

// upgradeManagers passes through an old leader with a new follower, and the reverse.
func (u *upgrade) upgradeManagers() {
	leader := u.Leader(u.t, u.Host(1))
	followers := harness.Others(u.managers, leader)
	first, last := followers[0], followers[1]
	u.restart(first, u.current)
	u.checkCommands(leader)
	u.restart(leader, u.current)
	for u.Leader(u.t, first) == last {
		u.restart(last, u.released)
	}
	u.checkCommands(first)
	if _, err := first.Shoal(u.t.Context(), "cluster", "finalize"); err == nil || !strings.Contains(err.Error(), "upgrade every manager") {
		u.t.Errorf("finalize with an old manager: %v", err)
	}
	u.restart(last, u.current)
}

// checkWrites writes and relays through one manager, with the CLI of the other version.
func (u *upgrade) checkWrites(via *lab.Host) {
	u.writes++
	name := fmt.Sprint("write", u.writes)
	u.cli(u.otherCLI(via), via, "config create "+name+" -", name)
	u.objects["/configs/"+name] = map[string]any{"Spec": map[string]any{"Name": name}}
	var audit []api.Audit
	u.request(via, http.MethodGet, "/shoal/v1/audit?last=1", "", &audit)
	who := "uid 0 (root) on node " + u.NodeID(u.t, via)
	if u.upgraded[via] {
		who = "uid 0 (root) on node " + via.Name
	}
	if audit[0].Who != who || audit[0].What[0] != "put config "+name {
		u.t.Errorf("audit record %+v, want %s by %s", audit[0], name, who)
	}
	u.cli(u.otherCLI(via), via, "exec "+u.ContainerOf(u.t, u.worker, "web")+" /bin/web get http://standalone:8080/")
	if log, err := os.ReadFile(u.worker.Daemon().LogPath()); u.upgraded[u.worker] && !strings.Contains(string(log), who) {
		u.t.Errorf("the worker did not log the exec of %s: %v", who, err)
	}
}

// checkCommands runs a task on every node and the common commands, with the CLI of the other version.
func (u *upgrade) checkCommands(via *lab.Host) {
	program := u.otherCLI(via)
	u.cli(program, via, "stack deploy -d --resolve-image never -c - mixed", upgradeStack(u.writes))
	for _, line := range []string{
		"service create --no-resolve-image --name once --mode global-job --network front --secret password " + harness.Image + " exit 0",
		"service rm once", "service update -d --label-add a=b mixed_app", "service rollback -d mixed_app", "service history mixed_app",
		"service ls", "service ps web", "service inspect --pretty web", "service logs --tail 1 web", "why web",
		"stack ls", "node ls", "network ls", "secret ls", "audit", "version", "status",
	} {
		u.cli(program, via, line)
	}
}

// finalize checks that a level 2 feature, the data path address, needs finalization.
func (u *upgrade) finalize() {
	t, h := u.t, u.Host(1)
	before := u.startTimes(u.managers)
	join := swarm.JoinRequest{RemoteAddrs: []string{h.Addr}, JoinToken: harness.Shoal(t, h, "join-token", "-q", "worker"), DataPathAddr: u.worker.Addr}
	harness.Docker(t, u.worker, "rm", "-f", "standalone", "unrelated")
	harness.Shoal(t, u.worker, "leave")
	if err := u.API[u.worker].SwarmJoin(t.Context(), join); !errdefs.IsInvalidArgument(err) || !strings.Contains(err.Error(), "shoal cluster finalize") {
		t.Fatalf("join before finalization: got %v, want status 400 and the command", err)
	}
	if _, err := h.Shoal(t.Context(), "token", "create", "--role", "viewer", "ada"); err == nil || !strings.Contains(err.Error(), "shoal cluster finalize") {
		t.Errorf("token before finalization: %v", err)
	}
	harness.Shoal(t, h, "cluster", "finalize")
	harness.Shoal(t, h, "token", "create", "--role", "viewer", "ada")
	harness.Must(t, u.API[u.worker].SwarmJoin(t.Context(), join))
	u.checkSecret(u.worker)
	if after := u.startTimes(u.managers); !slices.Equal(before, after) {
		t.Errorf("finalization changed containers from %v to %v", before, after)
	}
	t.Log("finalized")
}

// checkSecret waits for a task on h that has the secret stored by the release.
func (u *upgrade) checkSecret(h *lab.Host) {
	harness.WaitFor(u.t, "a task with the secret on "+h.Name, func() (string, bool) {
		out, err := h.Run(u.t.Context(), "sh", "-c", `cat /proc/$(docker inspect -f '{{.State.Pid}}' $(docker ps -qf name=web))/root/run/secrets/password`)
		return fmt.Sprint(out, err), out == "second"
	})
}

// restoreBackup restores the release's backup on an empty node after all managers are lost.
func (u *upgrade) restoreBackup() {
	harness.Shoal(u.t, u.worker, "leave")
	for _, h := range u.managers {
		harness.Must(u.t, h.Daemon().Kill9())
	}
	harness.Shoal(u.t, u.worker, "restore", "--key-file", u.backup+".key", u.backup)
	maps.DeleteFunc(u.objects, func(path string, _ any) bool { return strings.HasPrefix(path, "/configs/write") })
	u.checkObjects(u.worker, "Status", "DesiredState") // the backup's nodes are down
	u.checkSecret(u.worker)
}
