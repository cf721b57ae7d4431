//go:build docker

package integration

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/tiertest"
)

// kubeUser runs shell commands in a copy of testdata/kube.
type kubeUser struct {
	host *lab.Host
	dir  string
}

// expect checks the exit code of a script, and that it prints each of want.
func (u kubeUser) expect(t *testing.T, script string, code int, want ...string) string {
	t.Helper()
	prelude := fmt.Sprintf(`cd %q; shoal() { %q -H unix://%s "$@"; }; exec 2>&1; `, u.dir, program(t, "SHOAL_BIN", "shoal"), u.host.ShoalSocket())
	out, err := u.host.Run(t.Context(), "sh", "-c", prelude+script+fmt.Sprintf("; [ $? = %d ]", code))
	if err != nil {
		t.Fatalf("%s: the exit code is not %d: %v\n%s", script, code, err, out)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			t.Errorf("%s: the output lacks %q:\n%s", script, text, out)
		}
	}
	return out
}

func newKubeUser(t *testing.T, s *site) kubeUser {
	t.Helper()
	user := kubeUser{s.Host(1), t.TempDir()}
	ok(t, os.CopyFS(user.dir, os.DirFS("testdata/kube")))
	return user
}

// siteWithShell returns a cluster that has an image with BusyBox and Redis.
func siteWithShell(t *testing.T, hosts int) *site {
	t.Helper()
	s := formSite(t, hosts, 1)
	available(t, s.LoadDebianImages(t.Context(), debian.Redis()))
	return s
}

// manifests deploys a StatefulSet with an init container, a sidecar and a probe, behind a Service.
func manifests(t *testing.T, s *site) {
	user := newKubeUser(t, s)
	user.expect(t, "shoal stack deploy --resolve-image never -c web.yaml kube", 0)
	user.expect(t, "shoal logs --container greet kube_web", 0, "welcome")
	user.expect(t, "shoal exec --container client kube_web.1 /bin/web get http://site.kube.svc.cluster.local/", 0, "web-0")
	user.expect(t, "shoal stack rm kube", 0)
	nothingLeft(t, s, "kube")
}

// TestKubernetesChart upgrades a replicated StatefulSet, which must keep its data and its generated password.
func TestKubernetesChart(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	user := newKubeUser(t, siteWithShell(t, 3))
	printed := user.expect(t, "shoal app install --resolve-image never kv ./store", 0, "3/3")
	password := strings.TrimSpace(user.expect(t, "shoal exec kv_redis.1 sh -c 'echo $REDISCLI_AUTH'", 0))
	user.expect(t, "shoal exec kv_redis.1 redis-cli set fruit pear", 0, "OK")
	printed += user.expect(t, "shoal app test kv", 0)

	printed += user.expect(t, "shoal app upgrade --resolve-image never --set revision=two kv ./store", 0, "3/3")
	for ordinal := range 3 {
		user.expect(t, fmt.Sprintf("shoal exec kv_redis.%d sh -c 'hostname; echo $REDISCLI_AUTH; redis-cli get fruit'", ordinal+1), 0,
			fmt.Sprintf("redis-%d\n%s\npear", ordinal, password))
	}
	printed += user.expect(t, "shoal service inspect kv_redis; shoal service history kv_redis; shoal app status kv", 0)
	if len(password) != 24 || strings.Contains(printed, password) {
		t.Errorf("the password has %d characters, and the commands printed:\n%s", len(password), printed)
	}

	const refused = `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: reader}, roleRef: {kind: Role, name: reader}}`
	user.expect(t, "echo '"+refused+"' >store/templates/role.yaml; shoal app upgrade kv ./store", 1, "store/templates/role.yaml:1: RoleBinding reader: roleRef")
	user.expect(t, "shoal app template kv ./store --ignore-kind RoleBinding 2>/dev/null | shoal stack plan --resolve-image never --ignore-kind RoleBinding -c - copy", 2, "copy_redis")
	if history := user.expect(t, "shoal app history kv", 0); strings.Count(history, "store-1.0.0") != 2 {
		t.Errorf("a refused upgrade left a revision:\n%s", history)
	}
}

// TestKubernetesJob checks the indexes of a job's tasks, and that secrets in arguments stay hidden.
func TestKubernetesJob(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	user := newKubeUser(t, siteWithShell(t, 2))
	user.expect(t, "shoal stack deploy --resolve-image never -c job.yaml s", 0)
	user.expect(t, "shoal service logs --raw s_shards | sort | tr -d '\\n'", 0, "shard 0shard 1")
	user.expect(t, "shoal exec --container app s_app.1 hostname", 0, "app")
	if processes := user.expect(t, "shoal top s_app.1", 0, "httpd"); strings.Contains(processes, "hunter2") {
		t.Errorf("top shows a secret:\n%s", processes)
	}
}

// TestComposeTask deploys both kinds of pre_start hooks, and a service that shares a network namespace.
func TestComposeTask(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	user := newKubeUser(t, siteWithShell(t, 2))
	const deploy = "shoal stack deploy --resolve-image never -c task.yaml s"
	user.expect(t, deploy, 0)
	user.expect(t, "shoal exec --container client s_app.1 sh -c 'wget -qO- 127.0.0.1:8000; cat /values.yaml /run/secrets/token /seed/file'", 0,
		"once apiVersion: v2 name: store", "revision: one\napiVersion: v2\n", "seeded")
	user.expect(t, deploy, 0, "no changes")
}
