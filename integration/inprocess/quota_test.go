package inprocess

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/docker/go-units"

	"shoal/integration/harness"
)

// webFile returns a compose file whose service has further keys under deploy.
func webFile(version int, deploy string) string {
	const format = "services:\n  web:\n    image: web:1\n    environment: [VERSION=%d]\n" +
		"    deploy: {update_config: {monitor: 10ms, parallelism: 0}, rollback_config: {monitor: 10ms, parallelism: 0}, %s}\n"
	return fmt.Sprintf(format, version, deploy)
}

func TestConcurrentDeploysCannotExceedAQuotaTogether(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	admin := c.machines[0].admin(t)
	admin.must("quota set --stack shop-* --tasks 7 shop")
	var accepted atomic.Int32
	var deploys sync.WaitGroup
	for i := range 12 {
		u := c.machines[i%3].admin(t)
		line := u.deployLine(fmt.Sprint("shop-", i), webFile(1, "replicas: 2"))
		deploys.Go(func() {
			out, code := u.try(line)
			if code == 0 {
				accepted.Add(1)
			} else if !strings.Contains(out, "quota shop: tasks would be 8 of 7") {
				t.Errorf("refused for another reason: %s", out)
			}
		})
	}
	deploys.Wait()
	if accepted.Load() != 3 {
		t.Errorf("%d deploys of 2 tasks were accepted under a quota of 7", accepted.Load())
	}
	admin.await("quota ls --format {{.Tasks}}", "6/7")
	admin.must(admin.deployLine("bank", webFile(1, "replicas: 8")))
}

func TestAQuotaBlocksOnlyGrowth(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	team := m.deployer(t, "team", "--stack shop")
	admin.must("quota set --stack shop --tasks 4 shop")
	admin.must("quota set --stack bank --tasks 4 bank")
	team.refused("quota set --tasks 100 shop", "admin")
	team.refused("quota rm shop", "admin")
	team.await("quota ls -q", "shop")

	team.must(team.deployLine("shop", webFile(1, "replicas: 4")))
	tooMany := team.deployLine("shop", webFile(1, "replicas: 5"))
	team.refused(tooMany, "tasks would be 5 of 4; shop_web adds 1")
	team.refused(strings.Replace(tooMany, "deploy", "plan", 1), "tasks would be 5 of 4")
	team.refused("service scale shop_web=5", "tasks would be 5 of 4")
	team.refused("run shop_web echo", "tasks would be 5 of 4")
	team.refused("service create --no-resolve-image --name shop_more --label com.docker.stack.namespace=shop web:1", "tasks would be 5 of 4")
	team.must("service update -q --no-resolve-image --update-order start-first --env-add VERSION=2 shop_web")
	team.must(team.deployLine("shop", webFile(3, "replicas: 2")))

	admin.must("quota set --tasks 1 shop", "tasks is 2 of 1; nothing is stopped")
	team.refused("stack rollback shop", "tasks is 2 of 1, and the rollback would raise that to 4")
	admin.must("stack rollback shop")
	team.await("service ls --format {{.Replicas}}", "4/4")
	killed := m.engine.Containers()
	for _, container := range killed {
		m.engine.Kill(container.ID, 1, false)
	}
	harness.WaitFor(t, "replacements", func() (string, bool) { return "", len(m.engine.Containers()) > len(killed) })
	team.await("service ls --format {{.Replicas}}", "4/4")
	team.must("service scale -d shop_web=3")
	team.refused("service scale -d shop_web=4", "tasks would be 4 of 1")
}

func TestDefaultsReachContainersButNotSpecs(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	admin.must(admin.deployLine("old", webFile(1, "replicas: 1")))
	admin.must("quota set --memory 1G all", "does not include old_web")
	deploy := admin.deployLine("shop", webFile(1, "replicas: 2"))
	admin.refused(deploy, "quota all counts memory, for which it has no value")
	admin.refused("quota set --default-limit-memory 2G all", "exceeds the limit of 1G")
	admin.must("quota set --default-limit-memory 512M all")
	admin.must("quota set --stack shop --default-limit-memory 256M shop")
	admin.plans(strings.Replace(deploy, "deploy", "plan", 1), "limit-memory 256M")
	admin.must(deploy)

	limits := map[int64]int{}
	for _, container := range m.engine.Containers() {
		spec, _ := m.engine.Spec(container.ID)
		limits[spec.HostConfig.Memory]++
	}
	if limits[256*units.MiB] != 2 || limits[0] != 1 {
		t.Errorf("containers by memory limit: %v", limits)
	}
	admin.must("quota set --default-limit-memory 128M shop")
	admin.must(deploy, "no changes")
	admin.must("service update -q --force old_web")
	admin.await("quota ls --format {{.Name}}={{.Memory}}", "all=1G/1G shop=512M")
	admin.refused("service scale shop_web=3", "memory would be 1.25G of 1G; shop_web adds 256M", "the default of 256M")
}

func TestManifestsCannotRaiseAnAllowance(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	m.admin(t).must("quota set --stack shop --tasks 3 shop")
	team := m.deployer(t, "team", "--stack shop")
	const manifests = `
{apiVersion: v1, kind: ResourceQuota, metadata: {name: own}, spec: {hard: {pods: %d}}}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: %d
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {priorityClassName: high, containers: [{name: web, image: "web:1"}]}
`
	team.refused(team.deployLine("shop", fmt.Sprintf(manifests, 100, 4)), "quota shop: tasks would be 4 of 3")
	team.refused(team.deployLine("shop", fmt.Sprintf(manifests, 1, 2)), "quota stack/shop: tasks would be 2 of 1")
	team.must(team.deployLine("shop", fmt.Sprintf(manifests, 2, 2)), "gets no priority: that requires the grant priority")
	team.refused("service scale shop_web=3", "quota stack/shop: tasks would be 3 of 2")
	team.refused(team.deployLine("shop", webFile(1, "x-priority: 1")), "grant priority")
}

func TestAChartIsCountedWhenItIsAccepted(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	admin.must("quota set --tasks 2 all")
	admin.refused("app install --set store=false,replicas=3 hello "+harness.HelloChart(t), "tasks would be 3 of 2")
	admin.await("app ls -q", "")
}

func TestPriorityDecidesWhoGetsFreedRoom(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	cpus := strings.TrimSpace(admin.must("node inspect --format {{.Description.Resources.NanoCPUs}} h1"))
	create := "service create --no-resolve-image --reserve-cpu " + cpus[:len(cpus)-9] + " "
	admin.must(create + "-q --update-monitor 10ms --name first web:1")
	admin.must(create + "-d --name older web:1")
	admin.must(create + "-d --name important --priority 10 web:1")
	admin.refused(create+"-d --name invalid --priority 1001 web:1", "1000")
	admin.await("service ps --format {{.Node}}{{.DesiredState}} important", "Running")
	admin.must("service rm first")
	admin.await("service ls --format {{.Name}}={{.Replicas}}", "important=1/1 older=0/1")
}

func TestAnAutoscalerStopsAtTheQuota(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	admin.must("quota set --tasks 3 all")
	admin.must(admin.deployLine("shop", webFile(1, `replicas: 1, resources: {reservations: {cpus: "0.01"}}`)))
	admin.must("autoscale set shop_web cpu=70%,min=6,max=10")
	admin.await("service ls --format {{.Replicas}}", "3/3")
	admin.must("why shop_web", "quota all", "shoal quota ls")
}

func TestADefaultThatWouldRefuseUpdatesWarns(t *testing.T) {
	t.Parallel()
	admin := form(t, 1, 0).machines[0].admin(t)
	admin.must("quota set --memory 256M --default-limit-memory 64M all")
	admin.must(admin.deployLine("shop", webFile(1, "replicas: 3")))
	if out := admin.must("quota set --memory 256M --default-limit-memory 80M all"); strings.Contains(out, "refused") {
		t.Errorf("a default that fits warns: %s", out)
	}
	admin.must("quota set --memory 256M --default-limit-memory 128M all", "memory would be 384M of 256M with the defaults")
	admin.refused(admin.deployLine("shop", webFile(2, "replicas: 3")), "memory would be 384M of 256M")
}

func TestRollbacksDoNotMultiplyAQuota(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	m.admin(t).must("quota set --stack shop-* --tasks 2 shop")
	team := m.deployer(t, "team", "--stack shop-*")
	for _, stack := range []string{"shop-a", "shop-b", "shop-c"} {
		team.must(team.deployLine(stack, webFile(1, "replicas: 2")))
		team.must(team.deployLine(stack, webFile(1, "replicas: 0")))
	}
	team.must("stack rollback shop-a")
	team.must("stack rollback shop-b")
	team.refused("stack rollback shop-c", "ask an admin")
	team.must("quota ls", "4/2")
	team.must("autoscale set shop-a_web min=3,max=5,cpu=0.5", "below its minimum")
}
