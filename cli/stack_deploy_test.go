package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/stack"
)

// composeFile writes a compose file with a service web of this image.
func composeFile(t *testing.T, image string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(path, []byte("services:\n  web:\n    image: "+image+"\n    environment: {DB_PASSWORD: hunter2}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestStackDeploy(t *testing.T) {
	f := newCluster(t)
	f.phases = []stackspec.Phase{stackspec.Deploying, stackspec.Deployed}
	file := composeFile(t, "nginx:1")
	stdout, stderr, code := f.run(t, "stack", "deploy", "-c", file, "--prune", "--wait-timeout", "1m", "shop")
	want := "Creating service shop_web\nstack shop: deploying\nshop_web: 0 out of 1 tasks\nshop_web: converged\nstack shop: 1 out of 1 services converged\n"
	if code != 0 || stdout != want {
		t.Errorf("exit %d, stderr %q, stdout:\n%s", code, stderr, stdout)
	}
	var sent stackspec.Deploy
	f.body(t, "POST /shoal/v1/stacks/shop", &sent)
	if !sent.Prune || !sent.Atomic || sent.Plan || sent.Timeout != time.Minute || sent.Spec.Services[0].TaskTemplate.ContainerSpec.Image != "nginx:1@"+fakeDigest {
		t.Errorf("sent %+v", sent)
	}
	stdout, stderr, code = f.run(t, "stack", "deploy", "-f", file, "shop")
	if code != 0 || stdout != "stack shop: no changes\n" {
		t.Errorf("the same again: exit %d, stderr %q, stdout %q", code, stderr, stdout)
	}
}

func TestAPlanNeedsTheBuildContext(t *testing.T) {
	f := newCluster(t)
	enterProject(t, "shop", "services: {web: {image: 'web:1', build: missing}}")
	for _, line := range []string{"deploy --dry-run shop", "stack plan shop"} {
		if _, stderr, code := f.run(t, strings.Fields(line)...); code != 1 || !strings.Contains(stderr, "compose.yaml:1: services.web.build: ") {
			t.Errorf("%s: exit %d, %q", line, code, stderr)
		}
	}
	if _, stderr, code := f.run(t, "deploy", "--dry-run", "--no-build", "shop"); code != 0 {
		t.Errorf("--no-build: exit %d, %q", code, stderr)
	}
}

// Over SSH, each request costs a round trip.
func TestUnchangedDeployMakesFewRequests(t *testing.T) {
	f := newCluster(t)
	f.phases = []stackspec.Phase{stackspec.Deployed}
	deploy := []string{"stack", "deploy", "-c", composeFile(t, "nginx:1"), "shop"}
	f.run(t, deploy...)
	f.requests = nil
	if stdout, _, _ := f.run(t, deploy...); stdout != "stack shop: no changes\n" || len(f.requests) > 7 {
		t.Errorf("printed %q after %q", stdout, f.requests)
	}
}

func TestStackDeployWarnsIfAServiceHasFailedSince(t *testing.T) {
	f := newCluster(t)
	f.canned = map[string][]any{"GET /shoal/v1/stacks/shop": {stackspec.Stack{
		Name: "shop", Revision: 1, Phase: stackspec.Deployed,
		Services: []stackspec.Progress{{Name: "shop_web", Desired: 1, Message: "not ready"}},
	}}}
	_, stderr, code := f.run(t, "stack", "deploy", "-c", composeFile(t, "nginx:1"), "shop")
	if code != 0 || !strings.Contains(stderr, "has changed since: service shop_web has not converged: not ready; see 'shoal why shop_web'") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}

func TestStackPlan(t *testing.T) {
	f := newCluster(t)
	file := composeFile(t, "nginx:1")
	for _, command := range []string{"plan", "deploy --plan"} {
		stdout, stderr, code := f.run(t, append(strings.Fields("stack "+command), "-c", file, "shop")...)
		if code != stack.CodeChanges || !strings.Contains(stdout, "create    service shop_web on host1\n") || strings.Contains(stdout+stderr, "hunter2") {
			t.Errorf("%s: exit %d, stderr %q, stdout:\n%s", command, code, stderr, stdout)
		}
	}
	if stdout, _, code := f.run(t, "stack", "plan", "-c", file, "--format", "json", "shop"); code != stack.CodeChanges || strings.Contains(stdout, "hunter2") || !strings.Contains(stdout, `"Action":"create"`) {
		t.Errorf("exit %d, stdout:\n%s", code, stdout)
	}
	if len(f.stacks) > 0 {
		t.Error("planning has deployed")
	}
	if _, stderr, code := f.run(t, "stack", "plan", "-c", "/nosuch.yaml", "shop"); code != 1 || !strings.Contains(stderr, "/nosuch.yaml: no such file") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}

// What the exit code and the last words of a deploy say.
func TestStackDeployEnds(t *testing.T) {
	for _, c := range []struct {
		name   string
		phases []stackspec.Phase
		flag   string
		cut    bool // Ctrl-C while it waits
		code   int
		stderr string
	}{
		{name: "rolled back", phases: []stackspec.Phase{stackspec.Deploying, stackspec.RollingBack, stackspec.RolledBack}, code: 1, stderr: "stack shop has failed: because; the stack was rolled back (--atomic=false keeps failed tasks for debugging)"},
		{name: "left", phases: []stackspec.Phase{stackspec.Failed}, flag: "--atomic=false", code: 1, stderr: "the failed deployment was left in place"},
		{name: "late", phases: []stackspec.Phase{stackspec.Deploying, stackspec.Failed}, flag: "--wait-timeout=100ms", code: command.CodeTimeout, stderr: "stack shop has failed: because"},
		{name: "interrupted", phases: []stackspec.Phase{stackspec.Deploying}, cut: true, code: command.CodeInterrupted, stderr: "The deploy continues in background.\nUse `shoal stack ps shop`"},
		{name: "detached", phases: []stackspec.Phase{stackspec.Failed}, flag: "--detach"},
		{name: "gone", phases: []stackspec.Phase{stackspec.RollingBack, ""}, code: 1, stderr: "stack shop no longer exists: because"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newCluster(t)
			f.phases, f.stackMessage = c.phases, "because"
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if c.cut {
				f.looked = cancel
			}
			_, stderr, code := f.runContext(ctx, t, strings.Fields("stack deploy -c "+composeFile(t, "nginx")+" "+c.flag+" shop")...)
			if code != c.code || !strings.Contains(stderr, c.stderr) {
				t.Errorf("exit %d, want %d; stderr %q, want %q", code, c.code, stderr, c.stderr)
			}
		})
	}
}
