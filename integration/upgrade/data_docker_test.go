//go:build docker

package upgrade

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api/jobspec"
	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
)

// statefulStack has a claim whose standby is refreshed often, another claim, an autoscaler, a schedule and a Docker socket.
const statefulStack = `services:
  db: {image: "IMAGE", volumes: ["db:/data"]}
  archive: {image: "IMAGE", volumes: ["archive:/data"]}
  agent: {image: "IMAGE", volumes: ["/run/docker.sock:/docker.sock"], deploy: {mode: global, placement: {constraints: [node.role==manager]}}}
  web:
    image: "IMAGE"
    ports: ["8081:8080"]
    deploy: {x-autoscale: {connections: 100, min: 1, max: 2}}
  report:
    image: "IMAGE"
    command: [echo, done]
    deploy: {mode: replicated-job, x-schedule: "@every 10s"}
volumes:
  db: {x-claim: {standby: {every: 15s}}}
  archive: {x-claim: {}}
`

// statefulUpgrade has the volumes, the policies, the chart and the token of an upgrade.
type statefulUpgrade struct {
	*upgrade
	via   *lab.Host         // the manager that takes commands
	token string            // of a viewer
	data  map[string]string // what each service has in its volume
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
	u.run("stack deploy --resolve-image never -c - data", strings.ReplaceAll(statefulStack, "IMAGE", harness.Image))
	u.run("app install hello --resolve-image never " + harness.HelloChart(u.t))
	u.token = u.run("token create -q --role viewer ada")
	u.write("hello_store", "from the chart")
	u.write("data_db", "in the snapshot")
	u.run("volume snapshot create data_db released")
	u.write("data_db", "after the snapshot")
	// Only the release refreshes this standby.
	u.write("data_archive", "in the standby")
	u.run(fmt.Sprintf("volume update --standby-every %s data_archive", harness.LongInterval()))
	u.awaitStandby("data_archive", time.Time{})
	u.write("data_archive", "after the standby")
	u.awaitStandby("data_db", time.Now())
}

// checkTaskSocket verifies that the Docker socket of a running task responds.
func (u *statefulUpgrade) checkTaskSocket(h *lab.Host) {
	agent := harness.OnHost(u.t, h, "docker inspect -f '{{.State.Pid}}' $(docker ps -qf name=data_agent)")
	socket := "/proc/" + strings.TrimSpace(agent) + "/root/docker.sock"
	harness.WaitFor(u.t, "the task's socket to respond", func() (string, bool) {
		out, err := h.Run(u.t.Context(), "curl", "-fsS", "-m", "5", "--unix-socket", socket, "http://docker/services")
		return fmt.Sprint(out, err), err == nil
	})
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

// checkRunning verifies the data, and that snapshots, the standby, the schedule and the token have worked since a time.
func (u *statefulUpgrade) checkRunning(phase string, since time.Time) {
	u.checkData()
	u.run("volume snapshot create data_archive " + phase)
	u.checkEverydayCommands()
	u.awaitStandby("data_db", since)
	harness.WaitFor(u.t, "a scheduled run to succeed", func() (string, bool) {
		var runs []jobspec.Run
		u.request(u.via, http.MethodGet, "/shoal/v1/jobs/data_report/runs", "", &runs)
		return fmt.Sprintf("%+v", runs), slices.ContainsFunc(runs, func(r jobspec.Run) bool {
			return r.State == jobspec.Succeeded && r.StartedAt.After(since)
		})
	})
	for _, h := range u.managers {
		viewer := []string{"env", "SHOAL_TOKEN=" + u.token, u.otherCLI(h), "-H", "tcp://" + harness.At(h.Addr, 2377), "service"}
		if out, err := h.Run(u.t.Context(), append(viewer, "ls")...); err != nil || !strings.Contains(out, "data_db") {
			u.t.Errorf("%s: the viewer cannot list services on %s: %v", phase, h.Name, err)
		}
		if _, err := h.Run(u.t.Context(), append(viewer, "rm", "data_web")...); err == nil {
			u.t.Fatalf("%s: the viewer removed a service on %s", phase, h.Name)
		}
	}
}

// checkEverydayCommands uses the current CLI.
func (u *statefulUpgrade) checkEverydayCommands() {
	for _, line := range []string{"ps data -o json", "exec data_web /bin/web echo", "stack rollback --dry-run --to 1 data"} {
		u.cli(u.current, u.via, line)
	}
	harness.Contains(u.t, u.cli(u.current, u.via, "run data_web echo one-off"), "one-off")
}

// checkAutoscaler exceeds the maximum of the policy that the release stored.
func (u *statefulUpgrade) checkAutoscaler() {
	u.run("service scale -d data_web=3")
	harness.WaitFor(u.t, "the autoscaler to enforce its maximum", func() (string, bool) {
		out := u.run("service inspect -f {{.Spec.Mode.Replicated.Replicas}} data_web")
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
	u.awaitStandby("data_db", time.Now()) // the next refresh is then far off
	u.run("volume snapshot restore data_db released")
	u.run("volume promote data_archive")
	u.data["data_db"], u.data["data_archive"] = "in the snapshot", "in the standby"
	u.checkData()
}

// checkFailover promotes the refreshed standby after a power cut.
func (u *statefulUpgrade) checkFailover() {
	u.write("data_db", "after the upgrade")
	lost := u.ByName(u.awaitStandby("data_db", time.Now()).Node)
	u.via = harness.Others(u.managers, lost)[0]
	harness.Must(u.t, lost.PowerOff())
	u.AwaitDown(u.t, u.via, lost)
	u.run("volume promote data_db")
	u.awaitFile("data_db", "cat $file", "after the upgrade")
}
