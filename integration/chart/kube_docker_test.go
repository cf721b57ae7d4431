//go:build docker

package chart

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"shoal/integration/harness"
)

func newKubeUser(t *testing.T, s *harness.Site) harness.User {
	t.Helper()
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.CopyFS(user.Dir, os.DirFS("testdata/kube")))
	return user
}

// manifests deploys a StatefulSet with an init container, a sidecar and a probe, behind a Service.
func manifests(t *testing.T, s *harness.Site) {
	user := newKubeUser(t, s)
	user.Expect(t, "shoal stack deploy --resolve-image never -c web.yaml kube", 0)
	user.Expect(t, "shoal logs --container greet kube_web", 0, "welcome")
	user.Expect(t, "shoal exec --container client kube_web.1 /bin/web get http://site.kube.svc.cluster.local/", 0, "web-0")
	user.Expect(t, "shoal stack rm kube", 0)
	harness.NothingLeft(t, s, "kube")
}

// kubernetesChart upgrades a replicated StatefulSet, which must keep its data, its generated password
// and the protections of its claim.
func kubernetesChart(t *testing.T, s *harness.Site) {
	user := newKubeUser(t, s)
	printed := user.Expect(t, "shoal app install --resolve-image never kv ./store", 0, "3/3")
	password := strings.TrimSpace(user.Expect(t, "shoal exec kv_redis.1 sh -c 'echo $REDISCLI_AUTH'", 0))
	user.Expect(t, "shoal exec kv_redis.1 redis-cli set fruit pear", 0, "OK")
	printed += user.Expect(t, "shoal app test kv", 0)

	user.Expect(t, "shoal volume update --snapshot-every 24h --snapshot-keep 3 kv_data-redis", 0)
	printed += user.Expect(t, "shoal app upgrade --resolve-image never --set revision=two kv ./store", 0, "3/3")
	user.Expect(t, "shoal volume claim inspect kv_data-redis", 0, `"Keep": 3`, "redis-cli save")
	for ordinal := range 3 {
		user.Expect(t, fmt.Sprintf("shoal exec kv_redis.%d sh -c 'hostname; echo $REDISCLI_AUTH; redis-cli get fruit'", ordinal+1), 0,
			fmt.Sprintf("redis-%d\n%s\npear", ordinal, password))
	}
	printed += user.Expect(t, "shoal service inspect kv_redis; shoal service history kv_redis; shoal app status kv", 0)
	if len(password) != 24 || strings.Contains(printed, password) {
		t.Errorf("the password has %d characters, and the commands printed:\n%s", len(password), printed)
	}

	const refused = `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: reader}, roleRef: {kind: ClusterRole, name: view}}`
	user.Expect(t, "echo '"+refused+"' >store/templates/role.yaml; shoal app upgrade kv ./store", 1, "store/templates/role.yaml:1: RoleBinding reader: roleRef")
	user.Expect(t, "shoal app template kv ./store --ignore-kind RoleBinding 2>/dev/null | shoal stack plan --resolve-image never --ignore-kind RoleBinding -c - copy", 2, "copy_redis")
	if history := user.Expect(t, "shoal app history kv", 0); strings.Count(history, "store-1.0.0") != 2 {
		t.Errorf("a refused upgrade left a revision:\n%s", history)
	}
}

// helmLifecycle installs a pod that waits for a post-install hook. An upgrade keeps its key, its connection
// and the hook's logs. The chart looks up an existing secret, whose value only a hook uses.
func helmLifecycle(t *testing.T, s *harness.Site) {
	user := newKubeUser(t, s)
	const install = "shoal app install --resolve-image never --connect peer life ./migrated"
	user.Expect(t, "printf valid | shoal secret create license.key -", 0)
	user.Expect(t, install, 1, "peer_default")
	peer := strings.TrimSpace(user.Expect(t, "shoal network create --driver overlay peer_default", 0))
	user.Expect(t, install, 0, "wait for services")
	key := strings.TrimSpace(user.Expect(t, "shoal app get secret life auth key", 0))
	user.Expect(t, "shoal app upgrade --resolve-image never --wait=false life ./migrated", 0, "keeps its stored values")
	user.Expect(t, "shoal app get secret life auth key; shoal exec life_app sh -c 'echo =$key'", 0, key+"="+key)
	user.Expect(t, "shoal service inspect life_app", 0, peer)
	logs := user.Expect(t, "shoal app get hook-logs life", 0, "life_migrate (succeeded)", "migrated with (hidden)")
	if strings.Contains(logs, "life_check") {
		t.Errorf("hook-succeeded did not delete the run:\n%s", logs)
	}
	user.Expect(t, "shoal app uninstall life && shoal secret rm license.key", 0)
}

// kubernetesJob checks the indexes of a job's tasks, and that secrets in arguments stay hidden.
func kubernetesJob(t *testing.T, s *harness.Site) {
	user := newKubeUser(t, s)
	user.Expect(t, "shoal stack deploy --resolve-image never -c job.yaml batch", 0)
	user.Expect(t, "shoal service logs --raw batch_shards | sort | tr -d '\\n'", 0, "shard 0shard 1")
	user.Expect(t, "shoal exec --container app batch_app.1 hostname", 0, "app")
	if processes := user.Expect(t, "shoal top batch_app.1", 0, "httpd"); strings.Contains(processes, "hunter2") {
		t.Errorf("top shows a secret:\n%s", processes)
	}
}

// composeTask deploys both kinds of pre_start hooks, and a service that shares a network namespace.
func composeTask(t *testing.T, s *harness.Site) {
	user := newKubeUser(t, s)
	const deploy = "shoal stack deploy --resolve-image never -c task.yaml hooks"
	user.Expect(t, deploy, 0)
	user.Expect(t, "shoal exec --container client hooks_app.1 sh -c 'wget -qO- 127.0.0.1:8000; cat /values.yaml /run/secrets/token /seed/file'", 0,
		"once apiVersion: v2 name: store", "revision: one\napiVersion: v2\n", "seeded")
	user.Expect(t, deploy, 0, "no changes")
}

// singleWriter runs a client with the settings of a database whose volume allows one task, and renames that database.
func singleWriter(t *testing.T, s *harness.Site) {
	user := newKubeUser(t, s)
	const deploy = "shoal stack deploy --resolve-image never -c sole.yaml sole"
	user.Expect(t, deploy, 0)
	user.Expect(t, "echo 'set fruit pear' >dump; shoal run -i sole_db redis-cli -h db <dump", 0, "OK", "in place of volume sole_data")
	user.Expect(t, "shoal run sole_db touch /data/file", 1, "Read-only file system")
	user.Expect(t, "sed -i 's/^  db:/  store:/' sole.yaml; "+deploy+" --prune=false", 1, "sole.yaml:2", "beside service sole_db", "--prune")
	user.Expect(t, deploy, 0)
	user.Expect(t, "shoal exec sole_store redis-cli get fruit", 0, "pear")
}

// failedConversion updates a database to a version that never serves, so the rollback restores its snapshot.
func failedConversion(t *testing.T, s *harness.Site) {
	user := newKubeUser(t, s)
	for _, h := range s.Hosts() {
		// Like the official image, these expose the port that makes them a database.
		const script = `for v in 1 2; do printf 'FROM lab/redis:debian\nEXPOSE 6379' | DOCKER_BUILDKIT=0 docker -H unix://%s build -q -t converting:$v -; done`
		harness.OnHost(t, h, script, h.DockerSocket())
	}
	const deploy = "; shoal stack deploy --resolve-image never -c convert.yaml convert"
	user.Expect(t, "export IMAGE=converting:1 VERSION=1"+deploy, 0)
	user.Expect(t, "export IMAGE=converting:2 VERSION=2"+deploy, 1, "the data was restored from snapshot before-", "was rolled back")
	user.Expect(t, `test "$(shoal exec convert_db cat /data/format)" = '1;1;'`, 0)
	user.Expect(t, "shoal volume ls --trash", 0, "convert_data")
}
