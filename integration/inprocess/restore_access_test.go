package inprocess

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/imagespec"
	"shoal/integration/harness"
)

// stackWithSecret returns the command that deploys a stack whose task reads a value from /run/secrets/db.
func (u user) stackWithSecret(stack, value string) string {
	const file = `{services: {app: {image: "web:1", secrets: [db], deploy: {update_config: {monitor: 10ms}}}}, secrets: {db: {file: %q}}}`
	return u.deployLine(stack, fmt.Sprintf(file, u.save("db", value)))
}

func (c *cluster) awaitSecretValues(values ...string) {
	c.t.Helper()
	var want []string
	for _, value := range slices.Sorted(slices.Values(values)) {
		want = append(want, "/run/secrets/db="+value+" <nil>")
	}
	harness.WaitFor(c.t, fmt.Sprint("containers to see ", values), func() (string, bool) {
		seen := c.secretsSeen()
		return fmt.Sprint(seen), slices.Equal(seen, want)
	})
}

func TestARestoreInPlaceKeepsRotatedSecrets(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 0)
	m := c.machines[0]
	admin := m.admin(t)
	for _, stack := range []string{"rotated", "removed", "deployed", "rejected"} {
		admin.must(admin.stackWithSecret(stack, stack+"-1"))
	}
	admin.must("secret create unused " + admin.save("unused", "unused-1"))
	file, keyFile := c.backup(m)
	admin.must("secret set rotated_db " + admin.save("db", "rotated-2"))
	admin.must("secret set rejected_db " + admin.save("db", "rejected-2"))
	admin.must("service rollback rejected_app")
	admin.must(admin.stackWithSecret("deployed", "deployed-2"))
	admin.must("stack rm removed")
	admin.must("secret rm unused")
	c.awaitSecretValues("rotated-2", "deployed-2", "rejected-1")
	running := c.containersOf("rotated_app")

	for range 2 {
		admin.must("restore --key-file " + keyFile + " " + file)
		c.awaitSecretValues("rotated-2", "removed-1", "deployed-1", "rejected-1")
		admin.must("secret inspect unused")
	}
	admin.must(admin.stackWithSecret("rotated", "rotated-1"), `keeps the value from "shoal secret set"`)
	if now := c.containersOf("rotated_app"); !slices.Equal(now, running) {
		t.Errorf("the task with the rotated secret was replaced: %q, now %q", running, now)
	}
}

func TestOneRollbackUndoesAllSecretsThatARestoreHasKept(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 0)
	admin := c.machines[0].admin(t)
	setBoth := func(verb, value string) {
		admin.must("secret " + verb + " user " + admin.save("user", value))
		admin.must("secret " + verb + " password " + admin.save("password", value))
	}
	const secrets = "service inspect --format {{range.Spec.TaskTemplate.ContainerSpec.Secrets}}{{.SecretID}},{{end}} app"
	setBoth("create", "first")
	admin.must("service create -d --no-resolve-image --replicas 0 --name app --secret user --secret password web:1")
	first := admin.must(secrets)
	file, keyFile := c.backup(c.machines[0])
	setBoth("set", "second")
	second := admin.must(secrets)

	admin.must("restore --key-file " + keyFile + " " + file)
	admin.must(secrets, second)
	admin.must("service rollback -d app")
	admin.must(secrets, first)
}

func TestARestoreInPlaceKeepsNodesAndRegistryLogins(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	m, removed, added := c.machines[0], c.machines[1], c.machines[2]
	m.init()
	removed.join(m, swarm.NodeRoleWorker)
	admin := m.admin(t)
	typed := admin.client()
	logIn := func(registry, username string) {
		request := imagespec.LoginRequest{Registry: registry, Username: username, Password: "secret"}
		_, err := typed.PutRegistryLogin(t.Context(), request)
		harness.Must(t, err)
	}
	logIn("changed.test", "old")
	logIn("left.test", "old")
	logIn("same.test", "old")
	admin.must("service create --no-resolve-image --mode global --update-monitor 10ms --name web web:1")
	file, keyFile := c.backup(m)
	logIn("changed.test", "new")
	admin.must("registry logout left.test")
	admin.must("node rm --force " + removed.id())
	added.join(m, swarm.NodeRoleWorker)
	c.awaitRunning(m, "web", 2)

	for range 2 {
		admin.must("restore --key-file " + keyFile + " " + file)
		admin.await("registry ls --format {{.Registry}}:{{.Login}}", "changed.test:new same.test:old")
		admin.await("node ls --format {{.Hostname}}:{{.Status}}", "h1:Ready h3:Ready")
		c.awaitRunning(m, "web", 2)
	}
}

// client returns a client with the socket and the token of u.
func (u user) client() *client.Client {
	typed, err := client.New(client.Config{Host: u.env["SHOAL_HOST"], Token: u.env["SHOAL_TOKEN"]})
	harness.Must(u.t, err)
	u.t.Cleanup(func() { typed.Close() })
	return typed
}

// A recovery loses at most the last changes, so it only reports a problem. A restore suspends.
func TestAccessAfterALostQuorum(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"recover", "restore"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			c := form(t, 2, 0)
			m := c.machines[0]
			admin := m.admin(t)
			leaver := m.deployer(t, "leaver", "")
			pipeline := m.deployer(t, "ci", "")
			file, keyFile := c.backup(m)
			admin.must("token rm leaver")
			c.machines[1].stop()

			if command == "recover" {
				admin.must("recover")
				pipeline.must("stack ls")
				admin.awaitText("problems", "may be valid again")
			} else {
				admin.must("restore --key-file "+keyFile+" "+file, "are suspended", "shoal token confirm")
				pipeline.refused("stack ls", "suspended")
				admin.awaitText("problems", "credentials are suspended")
			}
			admin.must("token confirm -f")
			pipeline.must("stack ls")
			leaver.refused("stack ls", "revoked")
		})
	}
}

// gitTask returns a user with the socket and the token that m has given to the task of a Git source.
func (m *machine) gitTask(t *testing.T) user {
	t.Helper()
	task := m.remoteUser(t)
	harness.WaitFor(t, "the task of the Git source", func() (string, bool) {
		for _, container := range m.running() {
			spec, _ := m.engine.Spec(container.ID)
			for _, mount := range spec.HostConfig.Mounts {
				switch mount.Target {
				case gitspec.Socket:
					task.env["SHOAL_HOST"] = "unix://" + mount.Source
				case gitspec.TokenFile:
					token, _ := os.ReadFile(mount.Source) // empty if the task has just ended
					task.env["SHOAL_TOKEN"] = string(token)
				}
			}
		}
		return "no container has a token", task.env["SHOAL_TOKEN"] != ""
	})
	return task
}

// deployCommit sends the requests of a source's task, because the fake engine runs no programs.
func (m *machine) deployCommit(t *testing.T, number int) {
	t.Helper()
	task := m.gitTask(t)
	commit := gitspec.Commit{Hash: fmt.Sprintf("%040d", number)}
	harness.Must(t, task.client().ReportOnGitSource(t.Context(), "shop", gitspec.Report{Pending: gitspec.Deploy{Commit: commit}}))
	task.must(task.deployLine("shop", fmt.Sprintf(`services: {app: {image: "web:%d", deploy: {replicas: 0}}}`, number)))
	typed := m.admin(t).client()
	harness.WaitFor(t, "the commit to be deployed", func() (string, bool) {
		source, err := typed.InspectGitSource(t.Context(), "shop")
		return fmt.Sprint(source.Status, err), source.Live.Hash == commit.Hash
	})
}

func TestAGitSourceDeploysDuringASuspension(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	lost, fresh := c.machines[0], c.machines[1]
	lost.init()
	source := gitspec.Create{Stack: "shop", URL: "https://git.test/shop.git"}
	harness.Must(t, lost.admin(t).client().CreateGitSource(t.Context(), source))
	lost.deployCommit(t, 1)
	pipeline := fresh.remoteUser(t)
	pipeline.env["SHOAL_TOKEN"] = lost.deployer(t, "ci", "").env["SHOAL_TOKEN"]
	file, keyFile := c.backup(lost)
	lostID := lost.id()
	lost.stop()

	admin := fresh.admin(t)
	admin.must("restore --key-file " + keyFile + " " + file)
	admin.must("git resume shop") // every restore pauses the sources
	admin.must("node rm --force " + lostID)
	fresh.deployCommit(t, 2)
	pipeline.refused("stack ls", "suspended")
	admin.must("token ls --format {{.Name}}:{{.Expires}};", "ci:never (suspended);", "shoal-git-shop:never;")
}
