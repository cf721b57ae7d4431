package release_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func onFirstNode(s *api.ServiceSpec) {
	s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==h1"}}
}

func reserving(bytes int64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		onFirstNode(s)
		s.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: bytes}}
	}
}

func withMount(m mount.Mount) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{m} }
}

func shareable(s *api.ServiceSpec) {
	s.TaskTemplate.ContainerSpec.Labels = map[string]string{volumespec.LabelShareable: "true"}
}

// reportEmptyVolume has the running tasks report a VOLUME of their image that they have not written to.
func (c *cluster) reportEmptyVolume() {
	for task := range c.store.View().Tasks() {
		c.apply(safeguard.PlanStorage(state.NewDraft(c.store.View()), task.ID, &taskstate.Storage{Unwritten: "/data"}, time.Now()))
	}
}

// markAdopted gives the ready task a spec that only its node knows.
func (c *cluster) markAdopted() {
	adopted := *c.store.View().Task(c.readyTask())
	adopted.Outdated = true
	c.store.Put(&adopted)
}

func TestWhichUpdatesKeepTheOldTask(t *testing.T) {
	type edits = []func(*api.ServiceSpec)
	volume := mount.Mount{Type: mount.TypeVolume, Source: "shop_files", Target: "/data"}
	readOnly := mount.Mount{Type: mount.TypeVolume, Source: "shop_files", Target: "/data", ReadOnly: true}
	directory := mount.Mount{Type: mount.TypeBind, Source: "/srv/files", Target: "/data"}
	hostPort := func(s *api.ServiceSpec) {
		onFirstNode(s)
		s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: 8080, PublishMode: swarm.PortConfigPublishModeHost}}}
	}
	onePerNode := func(s *api.ServiceSpec) { s.TaskTemplate.Placement.MaxReplicas = 1 }
	anyNode := func(s *api.ServiceSpec) { s.TaskTemplate.Placement.Constraints = nil }
	twoReplicas := func(s *api.ServiceSpec) { s.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(2))} }
	global := func(s *api.ServiceSpec) { s.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}} }
	otherImage := func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "browser:1" }
	asJob := func(s *api.ServiceSpec) { s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}} }
	asSetup := func(s *api.ServiceSpec) {
		s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	}
	onLAN := func(s *api.ServiceSpec) {
		s.TaskTemplate.Networks = append(s.TaskTemplate.Networks, swarm.NetworkAttachmentConfig{Target: "lan"})
	}
	lan := func(from *network.ConfigReference, ipam *network.IPAM) *network.CreateRequest {
		return &network.CreateRequest{Name: "lan", Driver: "macvlan", Scope: "swarm", ConfigFrom: from, IPAM: ipam}
	}
	for name, test := range map[string]struct {
		web, peer edits
		lan       *network.CreateRequest
		before    func(*cluster)
		want      int // old tasks that run while the first new one starts
	}{
		"the shortest file":          {want: 1},
		"other update settings":      {web: edits{policy(swarm.UpdateConfig{Parallelism: 1, Delay: time.Second})}, want: 1},
		"a global service":           {web: edits{global}, want: 2},
		"stop-first is chosen":       {web: edits{policy(swarm.UpdateConfig{Order: swarm.UpdateOrderStopFirst})}},
		"no route":                   {web: edits{func(s *api.ServiceSpec) { s.Routes = nil }}},
		"room for two":               {web: edits{reserving(3 << 30)}, want: 1},
		"no room":                    {web: edits{reserving(5 << 30)}},
		"a host port":                {web: edits{hostPort}},
		"one per node":               {web: edits{onFirstNode, onePerNode}},
		"one per node, and a spare":  {web: edits{onFirstNode, onePerNode, anyNode}, want: 1},
		"its own volume":             {web: edits{withMount(volume)}},
		"a volume that it reads":     {web: edits{withMount(readOnly)}, want: 1},
		"a shareable volume":         {web: edits{withMount(volume), shareable}, want: 1},
		"a volume of its replicas":   {web: edits{withMount(volume), twoReplicas}, want: 2},
		"a volume with two writers":  {web: edits{withMount(volume)}, peer: edits{withMount(volume)}, want: 1},
		"a volume with a reader":     {web: edits{withMount(volume)}, peer: edits{withMount(readOnly)}},
		"a volume that a job writes": {web: edits{withMount(volume)}, peer: edits{withMount(volume), asJob}},
		"a set-up that still runs":   {web: edits{withMount(volume)}, peer: edits{withMount(volume), asSetup}},
		"a volume with a browser":    {web: edits{withMount(volume)}, peer: edits{withMount(volume), otherImage}},
		"its own directory":          {web: edits{withMount(directory)}},
		"a shared directory":         {web: edits{withMount(directory)}, peer: edits{withMount(directory)}, want: 1},
		"a LAN":                      {web: edits{onLAN}, lan: lan(nil, &network.IPAM{Config: []network.IPAMConfig{{Subnet: "192.0.2.0/24"}}}), want: 1},
		"a LAN with a node's range":  {web: edits{onLAN}, lan: lan(&network.ConfigReference{Network: "config"}, nil)},
		"a task from a restore":      {before: (*cluster).markAdopted},
		"an empty VOLUME":            {before: (*cluster).reportEmptyVolume},
		"a shareable VOLUME":         {web: edits{shareable}, before: (*cluster).reportEmptyVolume, want: 1},
		"a VOLUME with data":         {before: func(c *cluster) { c.reportData(imageKind{isPrivate: true}) }},
		"a VOLUME with two writers": {
			web: edits{withMount(volume)}, peer: edits{withMount(volume)},
			before: func(c *cluster) { c.reportData(imageKind{isPrivate: true}) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				stack := func(image string) stackspec.Deploy {
					d := c.webStack(image, test.web...)
					if test.peer != nil {
						peer := service("worker", image)
						for _, edit := range test.peer {
							edit(&peer)
						}
						d.Spec.Services = append(d.Spec.Services, peer)
					}
					return d
				}
				if test.lan != nil {
					c.post("/networks/create", test.lan)
				}
				c.deploys(stackspec.Deployed, stack("web:1"))
				if test.before != nil {
					test.before(c)
				}
				c.post(shopStack, stack("unready"))
				c.wait(time.Minute)
				old, starting := c.webTasks()
				c.equal("old and starting tasks", fmt.Sprint(old, starting), fmt.Sprint(test.want, 1))
				c.deploys(stackspec.Deployed, stack("web:2"))
			})
		})
	}
}

func (c *cluster) webTasks() (running, starting int) {
	for t := range c.store.View().TasksOfService(c.web().ID) {
		if t.Status.State == taskstate.Running {
			running++
		}
		if t.Status.State == taskstate.Starting {
			starting++
		}
	}
	return running, starting
}

func TestOverlappingUpdatesKeepReplicasApart(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		c.store.Put(statetest.Node("h3"))
		c.editNode("h3", func(n *state.Node) { n.Capabilities = c.store.View().Node("h1").Capabilities })
		threeReplicas := func(s *api.ServiceSpec) { s.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(3))} }
		for i := range 10 {
			c.deploys(stackspec.Deployed, c.webStack(fmt.Sprint("web:", i), threeReplicas))
			nodes := map[string]bool{}
			for t := range c.store.View().TasksOfService(c.web().ID) {
				if t.Status.State == taskstate.Running {
					nodes[t.NodeID] = true
				}
			}
			c.equal("nodes with a replica", fmt.Sprint(len(nodes)), "3")
		}
	})
}

func TestAVersionThatNoNodeCanRunStopsNothing(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, c.webStack("web:1", reserving(5<<30)))
		c.starts()
		tooLarge := c.webStack("web:2", reserving(9<<30))
		tooLarge.Timeout = time.Minute
		c.deploys(stackspec.RolledBack, tooLarge)
		c.equal("started", c.starts(), "")
	})
}

func TestBadReleasesLeaveTheOldTaskAlone(t *testing.T) {
	for image, p := range map[string]program{
		"unlistening": nil, "converting": nil,
		"errors": always(http.StatusInternalServerError), "never-warm": always(http.StatusServiceUnavailable), "not-found": always(http.StatusNotFound),
	} {
		for entry, deploy := range entryPoints() {
			t.Run(image+"/"+entry, func(t *testing.T) {
				runWithSite(t, func(c *cluster) {
					c.setProgram(image, p)
					c.setRate("/", 5)
					deploy(c, "web:1")
					before := c.readyTask()
					c.equal("bad release", fmt.Sprint(deploy(c, image)), "false")
					c.wait(time.Minute)
					c.equal("task", c.readyTask(), before)
					c.locked(func() { c.equal("failed requests", fmt.Sprint(c.site.failed), "0") })
				})
			})
		}
	}
}

func (c *cluster) readyTask() (ids string) {
	for t := range c.store.View().TasksOfService(c.web().ID) {
		if t.Status.Available() {
			ids += t.ID
		}
	}
	return ids
}
