//go:build docker

package upgrade

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/integration/harness"
	"shoal/integration/lab"
)

// createOnce conflicts with its own config if the stored request outcome is lost.
func (u *upgrade) createOnce(h *lab.Host) {
	u.request(h, http.MethodPost, "/configs/create", `{"Name":"settings","Data":"YQ=="}`, new(any))
}

// upgradeStack returns a Compose file. The label changes it without replacing tasks.
func upgradeStack(label int) string {
	return fmt.Sprintf(`services: {app: {image: %q, deploy: {labels: {step: "%d"}, replicas: 0}}}`, harness.Image, label)
}

// createObjects creates those of Docker's API and a stack, and keeps what the release responds about them.
func (u *upgrade) createObjects() {
	h := u.Host(1)
	run := func(line string, stdin ...string) { u.cli(u.released, h, line, stdin...) }
	run("stack deploy -d --resolve-image never -c - plain", upgradeStack(1))
	run("stack deploy -d --resolve-image never -c - plain", upgradeStack(2))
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
	u.Converged(u.t, h, "web", len(u.Hosts()))
	harness.WaitFor(u.t, "the job to complete", func() (string, bool) {
		out := u.cli(u.released, h, "service ps job")
		return out, strings.Count(out, "Complete") == 2 // desired and current state
	})
	harness.WaitFor(u.t, "the stack to be deployed", func() (string, bool) {
		var stack stackspec.Stack
		u.request(h, http.MethodGet, "/shoal/v1/stacks/plain", "", &stack)
		return string(stack.Phase), stack.Phase == stackspec.Deployed
	})
	for _, path := range []string{
		"/swarm", "/nodes/" + u.NodeID(u.t, u.worker), "/services", "/tasks", "/networks?filters=" + url.QueryEscape(`{"scope":["swarm"]}`), "/secrets", "/configs",
		"/shoal/v1/secrets/password/versions", "/shoal/v1/services/plain_app/revisions", "/shoal/v1/stacks/plain",
		"/shoal/v1/stacks/plain/revisions", "/shoal/v1/attachments", "/shoal/v1/audit?last=10000",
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
			return !slices.ContainsFunc(items, func(g any) bool { return includesJSON(g, w, ignored) })
		})
	}
	return got == want
}

// checkWrites writes and relays through one manager, with the CLI of the other version.
func (u *upgrade) checkWrites(via *lab.Host) {
	u.writes++
	name := fmt.Sprint("write", u.writes)
	u.cli(u.otherCLI(via), via, "config create "+name+" -", name)
	u.objects["/configs/"+name] = map[string]any{"Spec": map[string]any{"Name": name}}
	var audit []api.Audit
	u.request(via, http.MethodGet, "/shoal/v1/audit?last=1", "", &audit)
	who := "uid 0 (root) on node " + via.Name
	if audit[0].Who != who || audit[0].What[0] != "put config "+name {
		u.t.Errorf("audit record %+v, want %s by %s", audit[0], name, who)
	}
	u.cli(u.otherCLI(via), via, "exec "+u.ContainerOf(u.t, u.worker, "web")+" /bin/web get http://standalone:8080/")
	if log, err := os.ReadFile(u.worker.Daemon().LogPath()); !strings.Contains(string(log), who) {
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

// checkSecret starts a task with the secret that the release stored. h must be the only node that runs.
func (u *upgrade) checkSecret(h *lab.Host) {
	u.cli(u.current, h, "service create -d --no-resolve-image --name reader --secret password "+harness.Image)
	harness.WaitFor(u.t, "a task with the secret on "+h.Name, func() (string, bool) {
		out, err := h.Run(u.t.Context(), "sh", "-c", `cat /proc/$(docker inspect -f '{{.State.Pid}}' $(docker ps -qf name=reader))/root/run/secrets/password`)
		return fmt.Sprint(out, err), out == "second"
	})
}

// checkOverlay verifies that a new container reaches others of its network by name, and that another network is isolated.
func (u *upgrade) checkOverlay() {
	harness.Docker(u.t, u.worker, "run", "--rm", "--network", "front", harness.Image, "get", "http://standalone:8080/")
	unrelated := u.ContainerNamespace(u.t, u.worker, "unrelated").Addrs(u.t, "eth0")[0]
	if page, _ := u.TaskNamespace(u.t, u.worker, "web").Get(harness.At(unrelated, 8080)); page != "" {
		u.t.Errorf("a task reaches a container of another network at %s", unrelated)
	}
}
