//go:build docker

package network

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const (
	deployFile    = "shoal stack deploy -q --prune --resolve-image never -c "
	sharedNetwork = "data_default"
)

// operatedSite runs testdata/operations. data_db and front_other are global; front_api and pod_app run on a worker.
type operatedSite struct {
	*harness.Site
	user   harness.User
	active int // nodes that run tasks
}

// TestPoliciesSurviveOperations checks allowed and denied connections between three stacks after each operation.
func TestPoliciesSurviveOperations(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	o := &operatedSite{Site: s, user: harness.User{Host: s.Host(1), Dir: t.TempDir()}, active: 3}
	harness.Must(t, os.CopyFS(o.user.Dir, os.DirFS("testdata/operations")))
	o.user.Expect(t, "shoal node update --label-add pool=apps h2 && "+deployFile+"data.yaml data && "+deployFile+"front.yaml front", 0)
	o.user.Expect(t, "shoal app install pod ./pod --resolve-image never --connect data && shoal node update --label-add pool=apps h3", 0)
	o.check(t)
	for _, step := range []struct {
		name     string
		run      func(*testing.T)
		movesPod bool
	}{
		{"Rollback", o.rollback, false},
		{"Rename", o.rename, false},
		{"Drain", o.drain, true},
		{"DeadNode", o.deadNode, true},
		{"DaemonRestart", o.restartDaemons, false},
		{"DaemonOutage", o.daemonOutage, false},
		{"Restore", o.restore, false},
	} {
		passed := t.Run(step.name, func(t *testing.T) {
			before := o.podContainers(t)
			for _, other := range o.tasks(t, "front_other") {
				neverConnects(t, other.ns, o.vip(t, "data_db"))
				neverConnects(t, other.ns, o.vip(t, "pod_app"))
			}
			step.run(t)
			o.check(t)
			if after := o.podContainers(t); (after != before) != step.movesPod {
				t.Errorf("the pod should move: %t; its containers were\n%s\nand are\n%s", step.movesPod, before, after)
			}
		})
		if !passed {
			return
		}
	}
}

// neverConnects tries addr many times a second until the test ends, to find short gaps in a policy.
func neverConnects(t *testing.T, from harness.Namespace, addr string) {
	var attempts sync.WaitGroup
	t.Cleanup(attempts.Wait)
	attempts.Go(func() {
		for connected := false; !connected && t.Context().Err() == nil; {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			connected = from.Do(func() error {
				conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
				if err != nil {
					return err
				}
				t.Errorf("%s connected to %s at %s", conn.LocalAddr(), addr, time.Now().Format(time.StampMilli))
				return conn.Close()
			}) == nil
			<-ctx.Done()
			cancel()
		}
	})
}

type runningTask struct {
	host *lab.Host
	ns   harness.Namespace
	addr string // on sharedNetwork
}

// tasks waits until all tasks of a service run.
func (o *operatedSite) tasks(t *testing.T, service string) (found []runningTask) {
	t.Helper()
	api, want := o.API[o.Host(1)], 1
	if service == "data_db" || service == "front_other" {
		want = o.active
	}
	var tasks []swarm.Task
	harness.WaitFor(t, fmt.Sprintf("%d tasks of %s", want, service), func() (string, bool) {
		all, err := harness.TasksOf(t, api, service)
		tasks = slices.DeleteFunc(all, func(task swarm.Task) bool { return task.Status.State != swarm.TaskStateRunning })
		return fmt.Sprint(harness.TaskIDs(tasks), err), len(tasks) == want
	})
	for i := range tasks {
		node, _, err := api.NodeInspectWithRaw(t.Context(), tasks[i].NodeID)
		harness.Must(t, err)
		h := o.ByName(node.Description.Hostname)
		task := runningTask{host: h, ns: o.ContainerNamespace(t, h, tasks[i].Status.ContainerStatus.ContainerID)}
		for j := range tasks[i].NetworksAttachments {
			on := &tasks[i].NetworksAttachments[j]
			if on.Network.Spec.Name == sharedNetwork {
				task.addr = netip.MustParsePrefix(on.Addresses[0]).Addr().String()
			}
		}
		found = append(found, task)
	}
	return found
}

func (o *operatedSite) vip(t *testing.T, service string) string {
	return harness.At(o.VIP(t, service, sharedNetwork), 8080)
}

// podContainers waits until the hosts together run one pause, sidecar and main container.
func (o *operatedSite) podContainers(t *testing.T) (list string) {
	harness.WaitFor(t, "the three containers of the pod", func() (string, bool) {
		list = ""
		for _, h := range o.Hosts() {
			list += harness.OnHost(t, h, "docker ps -qf name=pod_app | xargs -r docker inspect -f '{{.Name}} {{.State.StartedAt}}' | sort")
		}
		return list, strings.Count(list, "pod_app") == 3
	})
	return list
}

// flow stands for the connections from each task of a service to the VIP and each task of another.
type flow struct {
	from, to string
	port     int
}

func (o *operatedSite) eachPath(t *testing.T, flows []flow, visit func(name string, from harness.Namespace, addr string)) {
	for _, f := range flows {
		addrs := []string{o.VIP(t, f.to, sharedNetwork)}
		for _, task := range o.tasks(t, f.to) {
			addrs = append(addrs, task.addr)
		}
		for _, task := range o.tasks(t, f.from) {
			for _, addr := range addrs {
				visit(fmt.Sprintf("%v from %s to %s", f, task.host.Name, addr), task.ns, harness.At(addr, f.port))
			}
		}
	}
}

func (o *operatedSite) allowed(t *testing.T, flows ...flow) {
	o.eachPath(t, flows, func(name string, from harness.Namespace, addr string) {
		harness.WaitFor(t, name, func() (string, bool) { return "no connection", from.Accepts(addr) })
	})
}

// denied does not wait for a change to apply, so call allowed first.
func (o *operatedSite) denied(t *testing.T, flows ...flow) {
	var attempts sync.WaitGroup // each takes a timeout
	defer attempts.Wait()
	o.eachPath(t, flows, func(name string, from harness.Namespace, addr string) {
		attempts.Go(func() {
			if from.Accepts(addr) {
				t.Errorf("%s: connected", name)
			}
		})
	})
}

// check verifies the policies of the unchanged files.
func (o *operatedSite) check(t *testing.T) {
	o.allowed(t, flow{"front_api", "data_db", 8080}, flow{"pod_app", "data_db", 8080}, flow{"front_api", "pod_app", 8081},
		flow{"front_other", "pod_app", 8081}, flow{"data_db", "front_other", 8080}, flow{"pod_app", "pod_app", 8080})
	o.denied(t, flow{"front_other", "data_db", 8080}, flow{"front_api", "front_other", 8080},
		flow{"front_api", "pod_app", 8080}, flow{"data_db", "pod_app", 8081})
	for _, service := range []string{"front_api", "pod_app"} {
		o.tasks(t, service)[0].ns.Resolves(t, "db.data", o.VIP(t, "data_db", sharedNetwork))
	}
}

func (o *operatedSite) deployEdited(t *testing.T, stack, edit string) {
	o.user.Expect(t, fmt.Sprintf("sed '%s' %s.yaml | %s- %s", edit, stack, deployFile, stack), 0)
}

func (o *operatedSite) rollback(t *testing.T) {
	o.deployEdited(t, "data", "s/front_api/self/")
	o.allowed(t, flow{"data_db", "data_db", 8080})
	o.denied(t, flow{"front_api", "data_db", 8080})
	o.user.Expect(t, "shoal stack rollback -q data", 0)
	o.check(t)

	o.deployEdited(t, "front", "/# api/d; /x-allow-egress/d")
	o.tasks(t, "front_api")[0].ns.Reaches(t, harness.At(o.VIP(t, "front_other", "front_default"), 8080), "hello")
	o.user.Expect(t, "shoal why front_api --to data_db:8080", 0, "denied", "x-connect: [data]")
	if addr := o.tasks(t, "front_api")[0].addr; addr != "" {
		t.Errorf("without x-connect, the task has the address %s on %s", addr, sharedNetwork)
	}
	o.user.Expect(t, "shoal stack rollback -q front", 0)
}

func (o *operatedSite) rename(t *testing.T) {
	o.deployEdited(t, "front", "s/api:/gateway:/")
	o.allowed(t, flow{"front_gateway", "pod_app", 8081})
	o.denied(t, flow{"front_gateway", "data_db", 8080}, flow{"front_gateway", "front_other", 8080})
	o.deployEdited(t, "data", "s/front_api/front_gateway/")
	o.allowed(t, flow{"front_gateway", "data_db", 8080})
	o.user.Expect(t, "shoal stack rollback -q front && shoal stack rollback -q data", 0)
}

// drain leaves front_api and the pod on the same worker.
func (o *operatedSite) drain(t *testing.T) {
	h := o.tasks(t, "pod_app")[0].host
	o.user.Expect(t, "shoal node update --availability drain "+h.Name, 0)
	harness.WaitFor(t, "the node to be empty", func() (string, bool) {
		out := strings.TrimSpace(harness.EngineDocker(t, h, "ps", "--format", "{{.Names}}"))
		return out, out == ""
	})
	o.checkWithTwoNodes(t)
	o.user.Expect(t, "shoal node update --availability active "+h.Name, 0)
}

func (o *operatedSite) checkWithTwoNodes(t *testing.T) {
	o.active = 2
	o.check(t)
	o.active = 3
}

// deadNode gives the addresses of the lost tasks to other services, which get neither their access nor their restrictions.
func (o *operatedSite) deadNode(t *testing.T) {
	lost := []runningTask{o.tasks(t, "pod_app")[0], o.tasks(t, "front_api")[0]}
	h := lost[0].host
	harness.Must(t, h.PowerOff())
	o.AwaitDown(t, o.Host(1), h)
	for _, service := range []string{"pod_app", "front_api"} {
		harness.WaitFor(t, service+" to be replaced", func() (string, bool) {
			ids, err := o.Running(t, service, harness.Others(o.Hosts(), h)...)
			return fmt.Sprint(err), len(ids) > 0
		})
	}
	o.checkWithTwoNodes(t)
	// While the node is paused, its new global tasks cannot take the addresses.
	o.user.Expect(t, "shoal node update --availability pause "+h.Name, 0)
	harness.Boot(t, h)
	for i, task := range lost { // without a virtual IP, which could take the other address
		create := fmt.Sprintf("service create -d --no-resolve-image --endpoint-mode dnsrr --name reuse%d --constraint node.hostname==%s --network name=%s,ip=%s %s",
			i, h.Name, sharedNetwork, task.addr, harness.Image)
		harness.WaitFor(t, "the address to be released", func() (string, bool) {
			out, err := o.Host(1).Shoal(t.Context(), strings.Fields(create)...)
			return fmt.Sprint(out, err), err == nil
		})
	}
	o.user.Expect(t, "shoal service update -d --endpoint-mode vip reuse0 && shoal service update -d --endpoint-mode vip reuse1", 0)
	o.user.Expect(t, "shoal node update --availability active "+h.Name, 0)
	for _, service := range []string{"reuse0", "reuse1"} {
		o.allowed(t, flow{service, "front_other", 8080}, flow{"data_db", service, 8080})
		o.denied(t, flow{service, "data_db", 8080}, flow{service, "pod_app", 8081}, flow{"front_api", service, 8080})
	}
	o.user.Expect(t, "shoal service rm reuse0 reuse1", 0)
}

func (o *operatedSite) restartDaemons(t *testing.T) {
	pod, db := o.tasks(t, "pod_app")[0], o.vip(t, "data_db")
	// Without a manager, no node is marked down, however long its restart takes.
	for _, h := range o.Hosts() {
		harness.Must(t, h.Daemon().Kill9())
	}
	pod.ns.Served(t, db, "hello")
	for _, h := range slices.Backward(o.Hosts()) {
		harness.StartDaemon(t, h)
	}
	o.AwaitReady(t, o.Host(1), 3)
}

// daemonOutage lets a node be marked down while its containers run.
func (o *operatedSite) daemonOutage(t *testing.T) {
	h := harness.Others(o.Hosts()[1:], o.tasks(t, "pod_app")[0].host)[0]
	harness.Must(t, h.Daemon().Kill9())
	o.AwaitDown(t, o.Host(1), h)
	o.checkWithTwoNodes(t)
	harness.StartDaemon(t, h)
	o.AwaitReady(t, o.Host(1), 3)
}

// restore undoes a changed policy and a new service, whose task must keep its policy until it has stopped.
func (o *operatedSite) restore(t *testing.T) {
	o.user.Expect(t, "shoal backup --show-key >key && shoal backup cluster.backup", 0)
	o.deployEdited(t, "data", "s/front_api/self/")
	o.allowed(t, flow{"data_db", "data_db", 8080})
	o.denied(t, flow{"front_api", "data_db", 8080})
	o.RunService(t, o.Host(2), "late", "--stop-signal SIGUSR1 --stop-grace-period 5m --allow stack=data --network "+sharedNetwork)
	o.allowed(t, flow{"data_db", "late", 8080})
	late := harness.At(o.tasks(t, "late")[0].addr, 8080)
	for _, other := range o.tasks(t, "front_other") {
		neverConnects(t, other.ns, late)
	}
	client := o.TaskNamespace(t, o.Host(2), "data_db") // other nodes forget the address
	o.user.Expect(t, "shoal restore --key-file key cluster.backup", 0)
	o.AwaitReady(t, o.Host(1), 3)
	o.restartWhileStopping(t, o.Host(2), "late")
	client.Served(t, late, "hello")
	harness.StartDaemon(t, o.Host(1))
	o.AwaitReady(t, o.Host(1), 3)
	harness.OnHost(t, o.Host(2), "docker ps -qf name=late | xargs -r docker kill")
	o.AwaitEmpty(t, "late")
}

// restartWhileStopping restarts the daemon of h once it has sent the stop signal to a task that ignores it.
// It leaves the manager stopped, so that the new daemon has only what it has saved.
func (o *operatedSite) restartWhileStopping(t *testing.T, h *lab.Host, service string) {
	harness.WaitFor(t, "the stop signal", func() (string, bool) {
		signalled := harness.OnHost(t, h, "docker events --since 5m --until 0s --filter event=kill --format '{{.Actor.Attributes.name}}'")
		return signalled, strings.Contains(signalled, service+".")
	})
	harness.Must(t, o.Host(1).Daemon().Kill9())
	harness.Must(t, h.Daemon().Stop(t.Context()))
	harness.StartDaemon(t, h)
}
