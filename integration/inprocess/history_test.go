package inprocess

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/cli"
	"shoal/integration/harness"
	"shoal/worker/engine"
)

// project is a Git checkout with a compose file.
type project struct {
	t   *testing.T
	dir string
}

func newProject(t *testing.T) project {
	p := project{t, t.TempDir()}
	p.git("init", "-q")
	return p
}

func (p project) git(args ...string) string {
	p.t.Helper()
	args = append([]string{"-C", p.dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)
	out, err := exec.CommandContext(p.t.Context(), "git", args...).CombinedOutput()
	if err != nil {
		p.t.Fatalf("git %s: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (p project) write(name, content string) {
	p.t.Helper()
	harness.Must(p.t, os.MkdirAll(filepath.Dir(filepath.Join(p.dir, name)), 0o755))
	harness.Must(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(content), 0o600))
}

func (p project) setMemory(limit string) {
	p.write("compose.yaml", "services: {web: {image: 'web:1', deploy: {update_config: {monitor: 10ms}, resources: {limits: {memory: "+limit+"}}}}}")
}

// commit returns the abbreviated hash.
func (p project) commit(subject string) string {
	p.git("add", ".")
	p.git("commit", "-q", "--allow-empty", "-m", subject)
	return p.git("rev-parse", "HEAD")[:7]
}

func (p project) deployLine() string {
	return "deploy --resolve-image never -c " + filepath.Join(p.dir, "compose.yaml") + " shop"
}

// overSSH runs a command line of a user whose SSH login leads to m's socket.
func (m *machine) overSSH(name, line string) string {
	m.t.Helper()
	var out bytes.Buffer
	env := map[string]string{"SHOAL_HOST": "ssh://root@" + m.name, "USER": name, "DOCKER_CONFIG": m.t.TempDir()}
	config := cli.Config{Args: strings.Fields(line), Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Dial: m.dialSocket}
	config.Getenv = func(name string) string { return env[name] }
	if code := cli.Run(m.t.Context(), config); code != 0 {
		m.t.Fatalf("shoal %s: exit code %d\n%s", line, code, &out)
	}
	return out.String()
}

// awaitText waits until a line prints want.
func (u user) awaitText(line, want string) (out string) {
	u.t.Helper()
	harness.WaitFor(u.t, want+" from shoal "+line, func() (string, bool) {
		out, _ = u.try(line)
		return out, strings.Contains(out, want)
	})
	return out
}

func lacks(t *testing.T, out string, unwanted ...string) {
	t.Helper()
	for _, text := range unwanted {
		if strings.Contains(out, text) {
			t.Errorf("the output has %q:\n%s", text, out)
		}
	}
}

func (c *cluster) running() (on *machine, found engine.Container) {
	for _, m := range c.machines {
		for _, candidate := range m.engine.Containers() {
			if candidate.State == engine.Running {
				return m, candidate
			}
		}
	}
	c.machines[0].t.Fatal("no container runs")
	return nil, found
}

func TestHistoryTellsWhoDeployedWhatAndWhatFailed(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	follower := c.machines[1]
	admin := follower.admin(t)
	team := follower.deployer(t, "team", "--stack shop")
	p := newProject(t)
	p.setMemory("64M")
	first := p.commit("Open the \x1b[31mshop")
	follower.overSSH("alice", p.deployLine())

	_, before := c.running()
	p.commit("Change nothing")
	team.must(p.deployLine(), "no changes")
	if _, after := c.running(); after.ID != before.ID {
		t.Error("another commit has replaced the task")
	}
	team.must("service update -d --limit-memory 96M --env-add HOTFIX=hunter2 shop_web")
	second := p.commit("Raise the limit")
	p.setMemory("128M")
	team.plans(p.deployLine()+" --plan", "+ deploy.resources.limits.memory: 128M")
	team.must(p.deployLine(), "discards changes that were made outside a deployment (shop_web: deploy.resources.limits.memory, variable HOTFIX)")
	team.must("rollback --to 1 shop")
	team.must("service scale shop_web=2")
	follower.overSSH("bob", "service update -d --force shop_web")
	team.must("stack history shop", first+" ", second+"+", "alice (unverified)", "rollback to 1: Open the shop")
	c.converged(follower, "shop_web", 2)
	on, victim := c.running()
	on.engine.Kill(victim.ID, 137, true)
	team.awaitText("history shop", "ran out of memory")

	c.machines[0].stop()
	c.machines[0].start()
	c.awaitNodes(follower, 3, 0)
	out := team.must("history shop",
		"alice (unverified) as uid ", `deployed revision 1 of stack shop, from commit `+first+` "Open the shop"`,
		"token team (deployer) updated service shop_web: deploy.resources.limits.memory from 64M to 96M, variable HOTFIX",
		`revision 3 of stack shop, from commit `+second+` "Raise the limit" with local changes`, "memory from 96M to 128M",
		"rolled back stack shop to revision 1, as revision 4, from commit "+first,
		"scaled service shop_web from 1 to 2 replicas", "bob (unverified) as uid ", "restarted service shop_web", "ran out of memory")
	lacks(t, out, "hunter2", "\x1b", "may be missing")
	lacks(t, admin.must("audit", "scaled service shop_web from 1 to 2 replicas", "created credential team"), "hunter2", "POST ")

	var found timeline.Timeline
	harness.Must(t, json.Unmarshal([]byte(team.must("history -o json shop")), &found))
	if e := found.Entries[0]; e.Kind != timeline.Deploy || e.Revision != 1 || e.Commit.Short() != first || e.End.IsZero() {
		t.Errorf("the first entry is %+v", e)
	}
	other := follower.deployer(t, "other", "--stack bank")
	other.refused("history shop", "out of scope")
	lacks(t, other.must("history --all"), "shop")

	team.must("stack rm shop")
	admin.await("stack ls -q", "")
	team.refused("history shop", "not found")
	team.must(team.deployLine("shop", "services: {api: {image: 'web:1', deploy: {update_config: {monitor: 10ms}}}}"))
	lacks(t, team.must("history shop", "deployed revision 1"), "alice", "shop_web", "removed stack")
	admin.must("history shop", first, "ran out of memory", "removed stack shop")
}

func TestADeployIsCreditedOnlyWithItsOwnChanges(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	const service = "{image: 'web:1', deploy: {update_config: {monitor: 10ms}}}"
	deploy := admin.deployLine("shop", "services: {web: "+service+", api: "+service+"}")
	admin.must(deploy)
	admin.must("service update --force shop_web")
	admin.must("service scale shop_web=2")
	admin.must("service rm shop_api")
	admin.must(deploy)
	admin.must("history shop", "of stack shop [service shop_api: added; service shop_web: deploy.replicas from 2 to 1]")
}

func TestHistoryKeepsAProblemAfterItsEnd(t *testing.T) {
	t.Parallel()
	manager := form(t, 1, 0).machines[0]
	admin := manager.admin(t)
	const file = "services: {job: {image: 'web:1', command: [exit, '1'], deploy: {mode: replicated-job, x-schedule: '@yearly', x-job: {retries: 0}}}}"
	admin.must(admin.deployLine("shop", file))
	admin.must("job run shop_job")
	admin.awaitText("history shop", "(ongoing)")
	admin.must("stack rm shop")
	admin.awaitText("history shop", ", until ")
	manager.stop()
	manager.start()
	lacks(t, admin.awaitText("history shop", ", until "), "(ongoing)")
	admin.must("history shop", "started a run of job shop_job", "job shop_job failed")
}

func TestAReleaseRecordsItsCommit(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	p := newProject(t)
	p.write("Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
	p.write("templates/compose.yaml", "services: {web: {image: 'web:1', environment: {N: '{{.Release.Revision}}'}, deploy: {update_config: {monitor: 10ms}}}}")
	first := p.commit("First")
	admin.must("app install --resolve-image never shop " + p.dir)
	second := p.commit("Second")
	admin.must("app upgrade --resolve-image never shop " + p.dir)
	admin.must("app rollback shop")
	admin.await("history --format {{.Kind}}:{{.Commit}} shop", "change: deploy:"+first+" change: deploy:"+second+" change: rollback:"+first)
	admin.must("history shop", "started to deploy revision 2 of release shop, from commit "+second,
		"started to roll back release shop to revision 1, as revision 3", "rolled back stack shop to revision 1, as revision 3")
}

func TestACommitIsChecked(t *testing.T) {
	t.Parallel()
	manager := form(t, 1, 0).machines[0]
	api, err := client.New(client.Config{Host: "unix://" + manager.socket()})
	harness.Must(t, err)
	defer api.Close()
	_, err = api.DeployStack(t.Context(), "shop", stackspec.Deploy{Commit: stackspec.Commit{Hash: "main"}})
	if err == nil || !strings.Contains(err.Error(), "invalid Commit.Hash") {
		t.Errorf("a branch as the hash: %v", err)
	}
}

func TestAccessToContainersIsAuditedWithoutAQuorum(t *testing.T) {
	t.Parallel()
	c := form(t, 2, 1)
	leader, follower, worker := c.machines[0], c.machines[1], c.machines[2]
	admin := follower.admin(t)
	team := follower.deployer(t, "team", "--stack shop")
	team.must(team.deployLine("shop", "services: {web: {image: 'web:1', deploy: {mode: global, update_config: {monitor: 10ms}}}}"))
	run := func(via *machine, task string, command ...string) {
		t.Helper()
		_, err := via.api.ContainerExecCreate(t.Context(), task, container.ExecOptions{Cmd: command, Env: []string{"KEY=hunter2"}})
		harness.Must(t, err)
	}
	run(follower, worker.engine.Containers()[0].ID, "/usr/bin/psql", "-c", "hunter2")
	run(leader, leader.engine.Containers()[0].ID, "PASSWORD=hunter2 sh")
	_, _ = team.try("exec -i shop_web.h2 env") // the fake command exits with 7
	_ = follower.api.CopyToContainer(t.Context(), "shop_web.h1", "/srv", strings.NewReader(""), container.CopyToContainerOptions{})
	for _, action := range []string{"ran psql in container shop_web.", "ran a command in", "ran env in", `copied files to "/srv" in`} {
		lacks(t, admin.awaitText("audit", action), "hunter2")
	}
	admin.must("history shop", "token team (deployer) ran env in container shop_web.")
	lacks(t, team.must("history shop"), "ran ", "copied")

	run(worker, worker.engine.Containers()[0].ID, "top", "hunter2")
	harness.Contains(t, worker.log(1<<20), "ran top in container")

	leader.stop()
	run(follower, follower.engine.Containers()[0].ID, "vacuumdb")
	leader.start()
	c.awaitNodes(follower, 2, 1)
	admin.awaitText("audit", "ran vacuumdb in")
	for _, m := range c.machines {
		lacks(t, m.log(1<<20), "hunter2")
	}
}

func TestRefusedRequestsAreNotRecordedAsDone(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 1)
	manager := c.machines[0]
	worker := c.machines[1]
	admin := manager.admin(t)
	admin.must(admin.deployLine("shop", "services: {web: {image: 'web:1', deploy: {mode: global, update_config: {monitor: 10ms}}}}"))
	admin.refused("rollback shop", "no previous revision")
	admin.refused("rollback web", "not found")
	run := func(containerID, program string) error {
		_, err := manager.api.ContainerExecCreate(t.Context(), containerID, container.ExecOptions{Cmd: []string{program}})
		return err
	}
	remote := worker.engine.Containers()[0].ID
	harness.Must(t, run(remote, "psql"))
	lacks(t, admin.awaitText("audit", "ran psql in"), "tried to")
	worker.stop()
	if run(remote, "vacuumdb") == nil {
		t.Fatal("an exec on a stopped node has succeeded")
	}
	harness.Must(t, run(manager.engine.Containers()[0].ID, "top")) // records are stored in order
	audit := admin.awaitText("audit", "ran top in")
	harness.Contains(t, audit, "tried to run vacuumdb in container shop_web.")
	lacks(t, audit, "rolled back", "ran vacuumdb")
	lacks(t, admin.must("history --all", "ran psql in", "ran top in"), "rolled back", "vacuumdb")
}
