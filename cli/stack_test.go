package cli

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// shop is a cluster with a stack that was deployed twice.
func shop(t *testing.T) *fakeServer {
	t.Helper()
	f := newCluster(t)
	spec := func(image string) stackspec.Spec {
		var s stackspec.Service
		s.Name, s.Labels = "shop_web", map[string]string{stackspec.Label: "shop"}
		s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: image}
		return stackspec.Spec{Services: []stackspec.Service{s}}
	}
	for _, image := range []string{"web:1", "web:2"} {
		f.deployed("shop", spec(image), 0)
	}
	f.stacks["shop"].phases = []stackspec.Phase{stackspec.Deployed}
	return f
}

func TestStackCommands(t *testing.T) {
	tests := []struct{ line, stdout, stderr, sent string }{
		{"stack ls", "NAME      SERVICES\nshop      1\n", "", ""},
		{"stack ls -q", "shop\n", "", ""},
		{"stack ls --format {{.Name}}:{{.Revision}}", "shop:2\n", "", ""},
		{"stack history -q shop", "2\n1\n", "", ""},
		{"stack diff shop", "stack shop: revision 1 to 2\n  service shop_web\n    - image: web:1\n    + image: web:2\n", "", ""},
		{"stack diff shop 2 1", "stack shop: revision 2 to 1\n  service shop_web\n    - image: web:2\n    + image: web:1\n", "", ""},
		{"stack rollback -q shop", "Rolling back stack shop to revision 2\nUpdating service shop_web\n", "", "POST /shoal/v1/stacks/shop/rollback"},
		{"stack rollback -d --to 1 shop", "Rolling back stack shop to revision 1\nUpdating service shop_web\n", "", "POST /shoal/v1/stacks/shop/rollback"},
		{"stack rm -q shop", "Removing service shop_web\n", "", "DELETE /shoal/v1/stacks/shop"},
		{"stack rm shop", "Removing service shop_web\nstack shop: removing (services: 1, networks: 0)\nstack shop: removed\n", "", "DELETE /shoal/v1/stacks/shop"},
		{"stack rm -d shop nosuch", "Removing service shop_web\n", "Nothing found in stack: nosuch\n", "DELETE /shoal/v1/stacks/shop"},
		{"stack down nosuch", "", "Nothing found in stack: nosuch\n", ""},
	}
	for _, tt := range tests {
		t.Run(tt.line, func(t *testing.T) {
			f := shop(t)
			stdout, stderr, code := f.run(t, strings.Fields(tt.line)...)
			if code != 0 || stdout != tt.stdout || stderr != tt.stderr {
				t.Errorf("exit %d, stderr %q, stdout:\n%s\nwant:\n%s", code, stderr, stdout, tt.stdout)
			}
			if got := strings.Join(f.writes(), " "); got != tt.sent {
				t.Errorf("sent %q, want %q", got, tt.sent)
			}
		})
	}
}

func TestStackListsFilterByTheStack(t *testing.T) {
	f := shop(t)
	f.tasks = []swarm.Task{{ID: "task1"}}
	if _, stderr, code := f.run(t, "stack", "ps", "--filter", "node=self", "shop"); code != 0 {
		t.Fatal(stderr)
	}
	if got := f.query.Get("filters"); !strings.Contains(got, `"label":{"com.docker.stack.namespace=shop":true}`) || !strings.Contains(got, `"node":{"node1xxxxxxxxxxxxxxxxxxxxx":true}`) {
		t.Errorf("filters: %s", got)
	}
}

// What goes wrong says on what, and what to do.
func TestStackRefusals(t *testing.T) {
	for line, want := range map[string]string{
		"stack history nosuch":        "stack nosuch not found",
		"stack diff shop 7":           "revision 7 of stack shop not found; available revisions: 2, 1",
		"stack diff shop x":           `invalid revision "x": must be a positive integer`,
		"stack get --revision 9 shop": "revision 9 of stack shop not found; available revisions: 2, 1",
		"stack rollback --to 0 shop":  `invalid argument "0" for "--to" flag`,
		"stack import --quiet shop":   "deployment flags require --deploy",
		"stack diff -c x.yaml shop 1": "--compose-file cannot be combined with revision numbers",
	} {
		if _, stderr, code := shop(t).run(t, strings.Fields(line)...); code == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, stderr %q, want %q", line, code, stderr, want)
		}
	}
	if _, stderr, code := shop(t).run(t, "stack", "services", "''"); code != 1 || !strings.Contains(stderr, "invalid stack name") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}
