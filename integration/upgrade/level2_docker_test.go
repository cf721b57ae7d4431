//go:build docker

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/jobspec"
	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/raftstore/state"
)

// statefulStack has a claim whose standby is refreshed often, another claim, an autoscaler, a schedule and a Docker socket.
const statefulStack = `services:
  db: {image: "IMAGE", volumes: ["db:/data"]}
  archive: {image: "IMAGE", volumes: ["archive:/data"]}
  agent: {image: "IMAGE", volumes: ["/run/docker.sock:/docker.sock"], deploy: {mode: global}}
  web:
    image: "IMAGE"
    ports: ["8080:8080"]
    deploy: {x-autoscale: {connections: 100, min: 1, max: 2}}
  report:
    image: "IMAGE"
    command: [echo, done]
    deploy: {mode: replicated-job, x-schedule: "@every 10s"}
volumes:
  db: {x-claim: {standby: {every: 15s}}}
  archive: {x-claim: {}}
`

// statefulUpgrade is a cluster of three managers that starts on the level 2 release.
type statefulUpgrade struct {
	*upgrade
	via   *lab.Host         // the manager that takes commands
	token string            // of a viewer
	data  map[string]string // what each service has in its volume
}

// TestUpgradeKeepsDataAndPolicies upgrades node by node, and uses what the release has stored.
func TestUpgradeKeepsDataAndPolicies(t *testing.T) {
	t.Parallel()
	u := newStatefulUpgrade(t)
	vault := u.installVault()
	u.create()
	vault.record()
	leader := u.Leader(t, u.via)
	followers := harness.Others(u.Hosts(), leader)
	u.replace(followers[0])
	u.install(followers[0], u.released)
	u.replace(followers[0])
	u.checkRunning("old-leader")
	vault.checkUntouched()
	u.replace(leader)
	for u.Leader(t, u.via) == followers[1] {
		u.install(followers[1], u.released)
	}
	u.checkRunning("new-leader")
	vault.checkUntouched()
	if _, err := leader.Shoal(t.Context(), "cluster", "finalize"); err == nil || !strings.Contains(err.Error(), "upgrade every manager") {
		t.Errorf("finalize with an old manager: %v", err)
	}
	u.replace(followers[1])
	harness.Contains(t, u.run("cluster finalize"), fmt.Sprint("feature level ", state.Level))
	u.checkRunning("finalized")
	u.checkAutoscaler()
	u.checkRelease()
	vault.checkUpgrade()
	u.checkOldCopies()
	u.checkFailover()
}

func newStatefulUpgrade(t *testing.T) *statefulUpgrade {
	u := newReleasedCluster(t, level2Release, 3, 3)
	return &statefulUpgrade{upgrade: u, via: u.Host(1), data: map[string]string{}}
}

func newReleasedCluster(t *testing.T, version string, hosts, managers int, perHost ...lab.HostConfig) *upgrade {
	u := &upgrade{
		t: t, released: releasedProgram(t, version), current: harness.ShoalBin(t),
		installed: filepath.Join(t.TempDir(), "shoal"), upgraded: map[*lab.Host]bool{},
	}
	harness.Must(t, os.Symlink(u.released, u.installed))
	u.Site = harness.NewSiteOf(t, lab.Config{Hosts: hosts, Shoal: u.installed, PerHost: perHost})
	harness.Must(t, u.FormShoal(t.Context(), managers))
	u.AwaitReady(t, u.Host(1), hosts)
	return u
}

// run runs a command with the CLI of the same version as the manager that takes it.
func (u *statefulUpgrade) run(line string, stdin ...string) string {
	u.t.Helper()
	if u.upgraded[u.via] {
		return u.cli(u.current, u.via, line, stdin...)
	}
	return u.cli(u.released, u.via, line, stdin...)
}

func (u *statefulUpgrade) create() {
	u.run("stack deploy --resolve-image never -c - shop", strings.ReplaceAll(statefulStack, "IMAGE", harness.Image))
	u.run("app install hello --resolve-image never " + harness.HelloChart(u.t))
	u.token = u.run("token create -q --role viewer ada")
	u.write("hello_store", "from the chart")
	u.write("shop_db", "in the snapshot")
	u.run("volume snapshot create shop_db released")
	u.write("shop_db", "after the snapshot")
	// Only the release refreshes this standby.
	u.write("shop_archive", "in the standby")
	u.run(fmt.Sprintf("volume update --standby-every %s shop_archive", harness.LongInterval()))
	u.awaitStandby("shop_archive", time.Time{})
	u.write("shop_archive", "after the standby")
	u.awaitStandby("shop_db", time.Now())
}

func (u *statefulUpgrade) replace(h *lab.Host) { u.install(h, u.current) }

// install restarts the daemon of h from a program. A running task must keep its Docker socket.
func (u *statefulUpgrade) install(h *lab.Host, program string) {
	agent := harness.OnHost(u.t, h, "docker inspect -f '{{.State.Pid}}' $(docker ps -qf name=shop_agent)")
	socket := "/proc/" + strings.TrimSpace(agent) + "/root/docker.sock"
	u.swapDaemon(h, program)
	harness.WaitFor(u.t, "the task's socket to respond", func() (string, bool) {
		out, err := h.Run(u.t.Context(), "curl", "-fsS", "-m", "5", "--unix-socket", socket, "http://docker/services")
		return fmt.Sprint(out, err), err == nil
	})
	for _, via := range u.Hosts() {
		u.AwaitReady(u.t, via, 3)
	}
	u.t.Logf("restarted %s (upgraded: %t); the leader is %s", h.Name, u.upgraded[h], u.Leader(u.t, h).Name)
}

// awaitFile runs a shell command on the file in the volume of a service's only task, until it prints want.
func (u *statefulUpgrade) awaitFile(service, command, want string) {
	u.t.Helper()
	script := fmt.Sprintf(`id=$(docker ps -qf name=%s.1) && [ -n "$id" ] || exit 0
file=/proc/$(docker inspect -f '{{.State.Pid}}' $id)/root/data/record; %s`, service, command)
	harness.WaitFor(u.t, fmt.Sprintf("%s to have %q", service, want), func() (string, bool) {
		var found []string
		for _, h := range u.Hosts() {
			if !h.On() {
				continue
			}
			if out, err := h.Run(u.t.Context(), "sh", "-c", script); err != nil || out != "" {
				found = append(found, out)
			}
		}
		return fmt.Sprintf("%q", found), slices.Equal(found, []string{want})
	})
}

func (u *statefulUpgrade) write(service, text string) {
	u.t.Helper()
	u.awaitFile(service, fmt.Sprintf("printf %q >$file && sync $file && cat $file", text), text)
	u.data[service] = text
}

func (u *statefulUpgrade) checkData() {
	u.t.Helper()
	for service, text := range u.data {
		u.awaitFile(service, "cat $file", text)
	}
}

// awaitStandby waits until a volume's standby has its data as of a time after since.
func (u *statefulUpgrade) awaitStandby(name string, since time.Time) (v volumespec.Volume) {
	u.t.Helper()
	harness.WaitFor(u.t, "a refresh of the standby of "+name, func() (string, bool) {
		u.request(u.via, http.MethodGet, "/shoal/v1/volumes/"+name, "", &v)
		return fmt.Sprintf("%+v", v), v.StandbyAt.After(since) && v.Operation == ""
	})
	return v
}

// checkRunning verifies the data, and that snapshots, the standby, the schedule and the token work.
func (u *statefulUpgrade) checkRunning(phase string) {
	u.t.Log("checking:", phase)
	since := time.Now()
	u.checkData()
	u.run("volume snapshot create shop_archive " + phase)
	u.checkEverydayCommands(phase == "finalized")
	u.awaitStandby("shop_db", since)
	harness.WaitFor(u.t, "a scheduled run to succeed", func() (string, bool) {
		var runs []jobspec.Run
		u.request(u.via, http.MethodGet, "/shoal/v1/jobs/shop_report/runs", "", &runs)
		return fmt.Sprintf("%+v", runs), slices.ContainsFunc(runs, func(r jobspec.Run) bool {
			return r.State == jobspec.Succeeded && r.StartedAt.After(since)
		})
	})
	for _, h := range u.Hosts() {
		viewer := []string{"env", "SHOAL_TOKEN=" + u.token, u.otherCLI(h), "-H", "tcp://" + harness.At(h.Addr, 2377), "service"}
		if out, err := h.Run(u.t.Context(), append(viewer, "ls")...); err != nil || !strings.Contains(out, "shop_db") {
			u.t.Errorf("%s: the viewer cannot list services on %s: %v", phase, h.Name, err)
		}
		if _, err := h.Run(u.t.Context(), append(viewer, "rm", "shop_web")...); err == nil {
			u.t.Fatalf("%s: the viewer removed a service on %s", phase, h.Name)
		}
	}
}

// checkEverydayCommands uses the current CLI. What the cluster cannot do yet must say so.
func (u *statefulUpgrade) checkEverydayCommands(finalized bool) {
	for _, line := range []string{"ps shop -o json", "exec shop_web /bin/web echo", "stack rollback --dry-run --to 1 shop"} {
		u.cli(u.current, u.via, line)
	}
	out, err := u.via.Run(u.t.Context(), u.current, "-H", "unix://"+u.via.ShoalSocket(), "run", "shop_web", "echo", "one-off")
	if finalized {
		harness.Must(u.t, err)
		harness.Contains(u.t, out, "one-off")
	} else {
		harness.Contains(u.t, fmt.Sprint(err), "shoal cluster finalize")
	}
}

// checkAutoscaler exceeds the maximum of the policy that the release stored.
func (u *statefulUpgrade) checkAutoscaler() {
	u.run("service scale -d shop_web=3")
	harness.WaitFor(u.t, "the autoscaler to enforce its maximum", func() (string, bool) {
		out := u.run("service inspect -f {{.Spec.Mode.Replicated.Replicas}} shop_web")
		return out, out == "2"
	})
}

// checkRelease upgrades the chart, and returns to the revision that the release stored.
func (u *statefulUpgrade) checkRelease() {
	for _, step := range []struct{ line, version string }{
		{"app upgrade hello --resolve-image never --reuse-values --set version=2 " + harness.HelloChart(u.t), "2"},
		{"app rollback hello 1", "1"},
	} {
		u.run(step.line)
		if got := u.WebVersion(u.t, u.via, "hello_web"); got != step.version {
			u.t.Errorf("version %s runs after %q", got, step.line)
		}
	}
	u.checkData()
}

// checkOldCopies restores a snapshot and promotes a standby that the release made.
func (u *statefulUpgrade) checkOldCopies() {
	u.awaitStandby("shop_db", time.Now()) // the next refresh is then far off
	u.run("volume snapshot restore shop_db released")
	u.run("volume promote shop_archive")
	u.data["shop_db"], u.data["shop_archive"] = "in the snapshot", "in the standby"
	u.checkData()
}

// checkFailover promotes the refreshed standby after a power cut.
func (u *statefulUpgrade) checkFailover() {
	u.write("shop_db", "after the upgrade")
	lost := u.ByName(u.awaitStandby("shop_db", time.Now()).Node)
	u.via = harness.Others(u.Hosts(), lost)[0]
	harness.Must(u.t, lost.PowerOff())
	u.AwaitDown(u.t, u.via, lost)
	u.run("volume promote shop_db")
	u.awaitFile("shop_db", "cat $file", "after the upgrade")
}
