package inprocess

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli"
	"shoal/integration/harness"
	"shoal/worker/engine"
)

// shoal runs the command line against m.
func (m *machine) shoal(args ...string) (string, int) {
	m.t.Helper()
	var out, errs bytes.Buffer
	code := cli.Run(m.t.Context(), cli.Config{Stdout: &out, Stderr: &errs, Getenv: func(string) string { return "" }, Args: append([]string{"--host", "unix://" + m.socket()}, args...)})
	return out.String() + errs.String(), code
}

// The only manager is lost with its disk. Another host takes over from a
// backup, at another address; the worker follows, and its containers run on.
func TestABackupIsRestoredOnANewHost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	lost, worker, fresh := c.machines[0], c.machines[1], c.machines[2]
	lost.init()
	worker.join(lost, swarm.NodeRoleWorker)
	c.awaitNodes(lost, 1, 1)
	id := harness.Create(t, lost.api, harness.Spec("web", 4))
	c.converged(lost, "web", 4)
	before := worker.running()
	file, keyFile := c.backup(lost)
	harness.Create(t, lost.api, harness.Spec("late", 1)) // of which the backup knows nothing
	c.converged(lost, "late", 1)
	if out, code := worker.shoal("restore", "--key-file", keyFile, file); code == 0 || !strings.Contains(out, "manager") {
		t.Errorf("restored on a worker: %d, %s", code, out)
	}
	lost.stop()
	fresh.follow("Restore after losing all managers", "", "backup.key", keyFile, "cluster.backup", file)
	c.awaitReady(fresh, 2)
	if s, _, err := fresh.api.ServiceInspectWithRaw(t.Context(), "web", swarm.ServiceInspectOptions{}); err != nil || s.ID != id {
		t.Errorf("the service was %s and is %s, err %v", id, s.ID, err)
	}
	c.awaitRunning(fresh, "web", 4)
	worker.stillRuns(before)
	c.awaitGone(fresh, "late")
}

// A manager goes back to a backup in place: it stays the node that it is.
func TestABackupIsRestoredInPlace(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 1)
	manager, worker := c.machines[0], c.machines[1]
	harness.Create(t, manager.api, harness.Spec("web", 4))
	c.converged(manager, "web", 4)
	here, there, id := manager.running(), worker.running(), manager.id()
	file, _ := c.backup(manager)
	harness.Create(t, manager.api, harness.Spec("late", 2))
	c.converged(manager, "late", 2)
	manager.follow("Restore a running cluster", "", "cluster.backup", file)
	c.awaitNodes(manager, 1, 1)
	if again := manager.id(); again != id {
		t.Errorf("the manager was %s and is %s", id, again)
	}
	c.awaitGone(manager, "late")
	for _, line := range []string{"audit", "history --all"} {
		manager.admin(t).must(line, "an admin on node h1 ", " restored the cluster from a backup")
	}
	c.converged(manager, "web", 4)
	manager.stillRuns(here)
	worker.stillRuns(there)
}

// The services are updated after the backup, so it has none of their running tasks.
func TestARestoreReplacesNewerTasksOneAtATime(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 2)
	manager := c.machines[0]
	must := manager.mustRun
	const create = "service create --no-resolve-image --replicas 3 --update-monitor 10ms -e VERSION=old --name "
	must(create + "web web:1")
	must(create + "same web:1")
	file, keyFile := c.backup(manager)
	must("service update --env-add VERSION=new web")
	must("service update --env-add VERSION=new same")
	must("service update --env-add VERSION=old same")
	running := c.containersOf
	web, same := running("web"), running("same")

	must("restore --key-file " + keyFile + " " + file)
	fewest := len(web)
	harness.WaitFor(t, "the tasks of the restored spec", func() (string, bool) {
		now := running("web")
		fewest = min(fewest, len(now))
		return fmt.Sprint(now), len(now) == 3 && !slices.ContainsFunc(now, func(id string) bool { return slices.Contains(web, id) })
	})
	if fewest < 2 {
		t.Errorf("only %d of 3 tasks were running", fewest)
	}
	c.converged(manager, "web", 3)
	if now := running("same"); !slices.Equal(slices.Sorted(slices.Values(now)), slices.Sorted(slices.Values(same))) {
		t.Errorf("the tasks that have the restored spec were replaced: %q, now %q", same, now)
	}
}

// The backup has two sets of tasks, and the update has ended since.
func TestARestoreDuringACanaryOrBlueGreenUpdate(t *testing.T) {
	t.Parallel()
	const (
		canary    = "--update-canary 25%,manual,hold=1s"
		blueGreen = "--update-blue-green manual,retain=10ms"
		retaining = "--update-blue-green auto,retain=1h"
		promote   = "service promote --full web"
	)
	for name, row := range map[string]struct {
		strategy string
		since    []string
		want     string // the versions at the backup
	}{
		"promoted canary":       {canary, []string{promote}, "1 1 1 2"},
		"promoted blue-green":   {blueGreen, []string{promote}, "1 1 1 2 2 2"},
		"aborted after switch":  {retaining, []string{"service abort web"}, "1 1 1 2 2 2"},
		"another version since": {blueGreen, []string{promote, "service update --update-blue-green none --container-label-add version=3 web"}, "1 1 1 2 2 2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := form(t, 1, 1)
			manager := c.machines[0]
			manager.mustRun("service create --no-resolve-image --replicas 3 --update-monitor 10ms --container-label version=1 --name web " + row.strategy + " web:1")
			manager.mustRun("service update --detach --container-label-add version=2 web")
			typed, err := client.New(client.Config{Host: "unix://" + manager.socket()})
			harness.Must(t, err)
			defer typed.Close()
			harness.WaitFor(t, "the update to wait", func() (string, bool) {
				s, _, err := typed.InspectService(t.Context(), "web", swarm.ServiceInspectOptions{})
				isWaiting := err == nil && s.Rollout.TwoSets() && (s.Rollout.NeedsPromotion() || !s.Rollout.Pending())
				return fmt.Sprint(s.Rollout, err), isWaiting
			})
			file, keyFile := c.backup(manager)
			for _, line := range row.since {
				manager.mustRun(line)
			}
			harness.WaitFor(t, "one set of tasks", func() (string, bool) { return c.versionsOf("web"), len(c.containersOf("web")) == 3 })

			manager.mustRun("restore --key-file " + keyFile + " " + file)
			harness.WaitFor(t, "the sets of the backup", func() (string, bool) {
				if running := c.containersOf("web"); len(running) < 2 {
					t.Fatalf("only %d of 3 tasks are running", len(running))
				}
				versions := c.versionsOf("web")
				return versions, versions == row.want
			})
		})
	}
}

func (m *machine) mustRun(line string) {
	m.t.Helper()
	if out, code := m.shoal(strings.Fields(line)...); code != 0 {
		m.t.Fatalf("%s: %d, %s", line, code, out)
	}
}

// containersOf returns the IDs of the running containers of a service.
func (c *cluster) containersOf(service string) (ids []string) {
	for _, container := range c.runningOf(service) {
		ids = append(ids, container.ID)
	}
	return ids
}

// versionsOf returns the sorted values of their label "version".
func (c *cluster) versionsOf(service string) string {
	var versions []string
	for _, container := range c.runningOf(service) {
		versions = append(versions, container.Labels["version"])
	}
	slices.Sort(versions)
	return strings.Join(versions, " ")
}

func (c *cluster) runningOf(service string) (containers []engine.Container) {
	for _, m := range c.machines {
		containers = append(containers, m.running()...)
	}
	return slices.DeleteFunc(containers, func(container engine.Container) bool {
		return container.Labels["com.docker.swarm.service.name"] != service
	})
}

// backup saves the state and its key.
func (c *cluster) backup(via *machine) (file, keyFile string) {
	c.t.Helper()
	file, keyFile = filepath.Join(c.dir, "shoal.backup"), filepath.Join(c.dir, "key")
	if out, code := via.shoal("backup", file); code != 0 || !strings.Contains(out, "verified") {
		c.t.Fatalf("backup: %d, %s", code, out)
	}
	key, code := via.shoal("backup", "--show-key")
	if code != 0 {
		c.t.Fatalf("backup --show-key: %d, %s", code, key)
	}
	if err := os.WriteFile(keyFile, []byte(key), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return file, keyFile
}

// stillRuns checks that m's containers of before run on.
func (m *machine) stillRuns(before []engine.Container) {
	m.t.Helper()
	for _, old := range before {
		if !slices.ContainsFunc(m.running(), func(c engine.Container) bool { return c.ID == old.ID }) {
			m.t.Errorf("container %s of %s does not run any more", old.Name, m.name)
		}
	}
}

// awaitGone waits until a service is unknown and none of its containers runs.
func (c *cluster) awaitGone(via *machine, service string) {
	c.t.Helper()
	harness.WaitFor(c.t, service+" to go", func() (string, bool) {
		_, _, err := via.api.ServiceInspectWithRaw(c.t.Context(), service, swarm.ServiceInspectOptions{})
		var late []string
		for _, m := range c.machines {
			for _, ctr := range m.running() {
				if m.cancel != nil && ctr.Labels["com.docker.swarm.service.name"] == service {
					late = append(late, ctr.Name)
				}
			}
		}
		return fmt.Sprint(err, late), errdefs.IsNotFound(err) && len(late) == 0
	})
}
