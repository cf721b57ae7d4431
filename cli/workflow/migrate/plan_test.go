package migrate

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// hosts returns a cluster of h1 to h3, whose node IDs start with prefix.
func hosts(prefix string) *Cluster {
	c := &Cluster{}
	for _, name := range []string{"h1", "h2", "h3"} {
		c.Nodes = append(c.Nodes, swarm.Node{
			ID: prefix + name, Description: swarm.NodeDescription{Hostname: name},
			Status: swarm.NodeStatus{State: swarm.NodeStateReady}, Spec: swarm.NodeSpec{Availability: swarm.NodeAvailabilityActive},
		})
	}
	return c
}

// run adds a replicated service with a running task on each host. The result is
// valid until the next call.
func (c *Cluster) run(name string, on ...string) *swarm.ServiceSpec {
	s := swarm.Service{ID: "id-" + name}
	s.Spec.Name, s.Spec.Labels = name, map[string]string{}
	s.Spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(len(on)))}
	s.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "web:1"}
	c.Services = append(c.Services, s)
	for i, host := range on {
		c.task(name, i+1, host, swarm.TaskStateRunning)
	}
	return &c.Services[len(c.Services)-1].Spec
}

func (c *Cluster) task(service string, slot int, host string, state swarm.TaskState) {
	t := swarm.Task{
		ServiceID: "id-" + service, Slot: slot, NodeID: c.readyNode(host).ID, DesiredState: state,
		CreatedAt: time.Unix(int64(len(c.Tasks)), 0),
		Status:    swarm.TaskStatus{State: state, ContainerStatus: &swarm.ContainerStatus{ContainerID: "c"}},
	}
	c.Tasks = append(c.Tasks, t)
}

func mounts(spec *swarm.ServiceSpec, kind mount.Type, source string) *swarm.ServiceSpec {
	c := spec.TaskTemplate.ContainerSpec
	c.Mounts = append(c.Mounts, mount.Mount{Type: kind, Source: source, Target: "/data"})
	return spec
}

func mustPlan(t *testing.T, from, to *Cluster, names ...string) *Plan {
	t.Helper()
	p, err := newPlan(from, to, names)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func constraintsOf(spec *swarm.ServiceSpec) string {
	if spec.TaskTemplate.Placement == nil {
		return ""
	}
	return strings.Join(spec.TaskTemplate.Placement.Constraints, " ")
}

func TestConnectedServicesMoveTogether(t *testing.T) {
	from := hosts("swarm-")
	for name, networks := range map[string]string{"proxy": "front", "web": "front back", "db": "back", "agent": "host", "exporter": "host"} {
		spec := from.run(name, "h1")
		for target := range strings.FieldsSeq(networks) {
			spec.TaskTemplate.Networks = append(spec.TaskTemplate.Networks, swarm.NetworkAttachmentConfig{Target: target})
		}
	}
	from.run("wiki_app", "h1").Labels[stackspec.Label] = "wiki"
	mounts(from.run("wiki_db", "h1"), mount.TypeVolume, "pages").Labels[stackspec.Label] = "wiki"
	mounts(from.run("backup", "h1"), mount.TypeVolume, "pages")
	for names, want := range map[string]string{
		"":         "[agent backup, wiki_app, wiki_db db, proxy, web exporter]",
		"wiki":     "[backup, wiki_app, wiki_db]",
		"db agent": "[agent db, proxy, web]",
	} {
		if got := fmt.Sprint(mustPlan(t, from, hosts("shoal-"), strings.Fields(names)...).Groups); got != want {
			t.Errorf("%q: %s, want %s", names, got, want)
		}
	}
	if _, err := newPlan(from, hosts("shoal-"), []string{"shop"}); err == nil {
		t.Error("an unknown name was accepted")
	}
}

func TestReplicasStartWhereTheirDataIs(t *testing.T) {
	for _, c := range []struct {
		kind                  mount.Type
		source, on            string
		bindings, constraints string
	}{
		{mount.TypeVolume, "data", "h2", "[{data@h2 db.1}]", ""},
		{mount.TypeVolume, "data", "h3 h2", "[{data@h3 db.1} {data@h2 db.2}]", ""},
		{mount.TypeVolume, "data-{{.Task.Slot}}", "h3", "[{data-1@h3 db.1}]", ""},
		{mount.TypeVolume, "unknown", "h2", "[]", "node.hostname==h2"},
		{mount.TypeBind, "/srv/db", "h2", "[]", "node.hostname==h2"},
		{mount.TypeBind, "/srv/db", "h1 h3", "[]", "node.hostname!=h2"},
		{mount.TypeBind, "/var/run/docker.sock", "h2", "[]", ""},
	} {
		from, to := hosts("swarm-"), hosts("shoal-")
		mounts(from.run("db", strings.Fields(c.on)...), c.kind, c.source)
		from.task("db", 1, "h1", swarm.TaskStateShutdown) // left an outdated copy
		for _, id := range []string{"data@h1", "data@h2", "data@h3", "data-1@h1", "data-1@h3"} {
			name, node, _ := strings.Cut(id, "@")
			to.Volumes = append(to.Volumes, volumespec.Volume{ID: id, Name: name, Node: node})
		}
		s := mustPlan(t, from, to).Groups[0][0]
		if got := fmt.Sprint(s.bindings); got != c.bindings || constraintsOf(&s.spec.ServiceSpec) != c.constraints {
			t.Errorf("%+v: bindings %s, constraints %q", c, got, constraintsOf(&s.spec.ServiceSpec))
		}
	}
}

func TestRefusals(t *testing.T) {
	for want, change := range map[string]func(from, to *Cluster){
		"node h3: is not a ready shoal node": func(_, to *Cluster) { to.Nodes = to.Nodes[:2] },
		"several nodes have this hostname":   func(from, _ *Cluster) { from.Nodes[2].Description.Hostname = "h1" },
		"exists in both clusters":            func(_, to *Cluster) { to.run("db") },
		"label shoal.migration is damaged":   func(from, _ *Cluster) { from.Services[0].Spec.Labels[recordLabel] = "{" },
		"is being updated": func(from, _ *Cluster) {
			from.Services[0].UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateUpdating}
		},
		"is a job that is running": func(from, _ *Cluster) {
			from.Services[0].Spec.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}}
		},
		"mount data-{{.Task.Slot}} would get another name": func(from, _ *Cluster) {
			mounts(&from.Services[0].Spec, mount.TypeVolume, "data-{{.Task.Slot}}")
			from.Tasks[0].Slot = 3
		},
		"secret key: its stored value cannot be read": func(from, _ *Cluster) {
			from.Secrets = []swarm.Secret{{Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: "key"}, Templating: &swarm.Driver{}}}}
			from.Services[0].Spec.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretName: "key"}}
		},
	} {
		from, to := hosts("swarm-"), hosts("shoal-")
		from.run("db", "h2")
		change(from, to)
		if _, err := newPlan(from, to, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestResumedPlanHasTheSameServices(t *testing.T) {
	from, to := hosts("swarm-"), hosts("shoal-")
	constrain(mounts(from.run("db", "h2"), mount.TypeBind, "/srv"), "node.id != swarm-h1")
	constrain(from.run("global", "h1"), "node.role==manager")
	from.Services[1].Spec.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	first := mustPlan(t, from, to)
	if got := constraintsOf(&first.Groups[0][0].spec.ServiceSpec); got != "node.id!=shoal-h1 node.hostname==h2" {
		t.Errorf("constraints: %s", got)
	}
	for i, g := range first.Groups {
		g[0].record.stop(&from.Services[i].Spec)
	}
	from.Tasks = nil
	if *from.Services[0].Spec.Mode.Replicated.Replicas != 0 || !strings.HasSuffix(constraintsOf(&from.Services[1].Spec), nowhere) {
		t.Fatalf("not stopped: %+v", from.Services)
	}
	if again := mustPlan(t, from, to); !reflect.DeepEqual(again.Groups, first.Groups) {
		t.Errorf("resumed: %+v, want %+v", again.Groups[0][0], first.Groups[0][0])
	}
	for i, g := range first.Groups {
		g[0].record.Moved = true
		g[0].record.stop(&from.Services[i].Spec)
	}
	if done := mustPlan(t, from, to); !done.Empty() {
		t.Errorf("after the move: %+v", done)
	}
	to.run("db", "h3") // its volume was moved
	back, err := planRollback(from, to, []string{"db"})
	if err != nil || !slices.Equal(back[0][0].record.pin(from.Nodes), []string{"node.hostname==h3"}) {
		t.Errorf("rollback: %+v, %v", back, err)
	}
}

func TestCompletedServiceDoesNotRunAgain(t *testing.T) {
	from := hosts("swarm-")
	from.run("seed", "h1").TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	from.Tasks[0].Status.State = swarm.TaskStateComplete
	if got := *mustPlan(t, from, hosts("shoal-")).Groups[0][0].spec.Mode.Replicated.Replicas; got != 0 {
		t.Errorf("%d replicas", got)
	}
}

func TestOnlyRequestedSubnetsAreKept(t *testing.T) {
	from := hosts("swarm-")
	for _, name := range []string{"allocated", "fixed"} {
		pools := []network.IPAMConfig{{Subnet: "10.0.9.0/24", Gateway: "10.0.9.1"}}
		from.Networks = append(from.Networks, network.Summary{ID: name, Name: name, Driver: "overlay", IPAM: network.IPAM{Config: pools}})
	}
	from.Tasks = []swarm.Task{{NetworksAttachments: []swarm.NetworkAttachment{
		{Network: swarm.Network{ID: "allocated"}},
		{Network: swarm.Network{ID: "fixed", Spec: swarm.NetworkSpec{IPAMOptions: &swarm.IPAMOptions{Configs: []swarm.IPAMConfig{{}}}}}},
	}}}
	got := mustPlan(t, from, hosts("shoal-")).Networks
	if got[0].Name != "fixed" || !reflect.DeepEqual(got[0].IPAM.Config, []network.IPAMConfig{{Subnet: "10.0.9.0/24"}}) || got[1].IPAM != nil {
		t.Errorf("%+v", got)
	}
}

func TestPlanSaysWhenReplicasCannotReturn(t *testing.T) {
	for on, want := range map[string]bool{"h3 h1 h2": false, "h1 h1 h2": false, "h1 h1 h2 h2": false, "h1 h2 h1": true} {
		from := hosts("swarm-")
		mounts(from.run("db", strings.Fields(on)...), mount.TypeVolume, "data-{{.Task.Slot}}")
		differences := strings.Join(mustPlan(t, from, hosts("shoal-")).Differences, "\n")
		if strings.Contains(differences, "cannot return to Swarm") != want {
			t.Errorf("replicas on %s: %s", on, differences)
		}
	}
}

func TestStopRemovesThePinsOfAnUnfinishedRollback(t *testing.T) {
	spec := hosts("swarm-").run("db", "h1")
	constrain(spec, "node.role==worker")
	record{Pins: constrain(spec, "node.role==worker", "node.hostname==h1")}.store(spec)
	record{}.stop(spec)
	if got := constraintsOf(spec); got != "node.role==worker" {
		t.Errorf("constraints: %s", got)
	}
}
