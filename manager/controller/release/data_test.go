package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/notify"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// imageKind is what a node finds out about the image of a task.
type imageKind struct {
	isPrivate bool
	database  string
}

func databaseImage() imageKind { return imageKind{isPrivate: true, database: "PostgreSQL"} }

// reportData lets the running tasks report data in their first mount, or else in an anonymous volume.
func (c *cluster) reportData(kind imageKind) {
	for task := range c.store.View().Tasks() {
		v := c.store.View()
		if task.Status.State != taskstate.Running {
			continue
		}
		m := taskstate.DataMount{Target: "/data", Volume: fmt.Sprintf("%064x", len(task.ID)+task.Slot), Private: kind.isPrivate}
		if dirs := binding.Directories(&v.Revision(task.ServiceID, task.Revision).Spec.TaskTemplate); len(dirs) > 0 {
			m.Volume = ""
			m.HostPath = dirs[0].HostPath
		} else if len(task.Volumes) > 0 {
			m.Volume = v.PersistentVolume(task.Volumes[0].VolumeID).Location.EngineName
		}
		c.reportStorage(task.ID, &taskstate.Storage{Database: kind.database, Mounts: []taskstate.DataMount{m}})
	}
}

// reportStorage also gives the node the data that its task reports.
func (c *cluster) reportStorage(taskID string, storage *taskstate.Storage) {
	changes, err := safeguard.PlanStorage(state.NewDraft(c.store.View()), taskID, storage, time.Now())
	for _, change := range changes {
		if p, ok := change.Object().(*state.PersistentVolume); ok {
			c.locked(func() { c.data[p.Location.ID] += "" })
		}
	}
	c.apply(changes, err)
}

func namedVolume(name, stack string) []mount.Mount {
	options := &mount.VolumeOptions{Labels: map[string]string{}}
	if stack != "" {
		options.Labels[stackspec.Label] = stack
	}
	return []mount.Mount{{Type: mount.TypeVolume, Source: name, Target: "/data", VolumeOptions: options}}
}

func hostDirectory(dir string) []mount.Mount {
	return []mount.Mount{{Type: mount.TypeBind, Source: dir, Target: "/data"}}
}

// storing returns a stack with one service, whose host directory nodes create.
func storing(service string, mounts []mount.Mount, edits ...func(*stackspec.Deploy)) stackspec.Deploy {
	d := writer(service)
	d.Spec.Services[0].TaskTemplate.ContainerSpec.Mounts = mounts
	if len(mounts) > 0 && mounts[0].Type == mount.TypeBind {
		d.Spec.Services[0].Run = &runspec.Spec{Binds: []runspec.Bind{{Target: "/data"}}}
	}
	for _, edit := range edits {
		edit(&d)
	}
	return d
}

func containerOf(d *stackspec.Deploy) *swarm.ContainerSpec {
	return d.Spec.Services[0].TaskTemplate.ContainerSpec
}

func twoReplicas(d *stackspec.Deploy) {
	d.Spec.Services[0].Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(2))}
}

func withLabel(key, value string) func(*stackspec.Deploy) {
	return func(d *stackspec.Deploy) { containerOf(d).Labels = map[string]string{key: value} }
}

func TestChangesThatEndangerData(t *testing.T) {
	const staging, docker = "/shoal/v1/stacks/staging", "/services/create"
	data := namedVolume("shop_data", "shop")
	movedData := namedVolume("shop_data", "shop")
	movedData[0].Target = "/dat"
	dir := hostDirectory("/srv/data")
	declared := imageKind{isPrivate: true}
	shareable := withLabel(volumespec.LabelShareable, "true")
	cache := withLabel(volumespec.LabelOnNodeLoss, volumespec.Empty)
	prune := func(d *stackspec.Deploy) { d.Prune = true }
	otherCommand := func(d *stackspec.Deploy) { containerOf(d).Args = []string{"--tuned"} }
	otherImage := func(d *stackspec.Deploy) { containerOf(d).Image = "tools:1" }
	autoscaled := func(d *stackspec.Deploy) {
		d.Spec.Services[0].Labels = map[string]string{autoscale.Label: "min=1,max=3,cpu=50%"}
		d.Spec.Services[0].TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{NanoCPUs: 1e6}}
	}
	for name, test := range map[string]struct {
		image   imageKind
		mounts  []mount.Mount
		path    string
		next    stackspec.Deploy
		refusal string
	}{
		"scaled database":           {databaseImage(), data, shopStack, storing("shop_db", data, twoReplicas), "2 replicas of PostgreSQL"},
		"autoscaled database":       {databaseImage(), data, shopStack, storing("shop_db", data, autoscaled), "3 replicas of PostgreSQL"},
		"scaled on a directory":     {databaseImage(), dir, shopStack, storing("shop_db", dir, twoReplicas), "the directory /srv/data at once"},
		"scaled without volumes":    {databaseImage(), nil, shopStack, storing("shop_db", nil, twoReplicas), "would start empty beside"},
		"scaled cache":              {databaseImage(), nil, shopStack, storing("shop_db", nil, twoReplicas, cache), ""},
		"named volume of a cache":   {databaseImage(), data, shopStack, storing("shop_db", data, twoReplicas, cache), "2 replicas of PostgreSQL"},
		"scaled VOLUME":             {declared, data, shopStack, storing("shop_db", data, twoReplicas), "declares a VOLUME"},
		"scaled shareable VOLUME":   {declared, data, shopStack, storing("shop_db", data, twoReplicas, shareable), ""},
		"scaled anonymous VOLUME":   {declared, nil, shopStack, storing("shop_db", nil, twoReplicas), ""},
		"scaled uploads":            {imageKind{}, data, shopStack, storing("shop_db", data, twoReplicas), ""},
		"renamed with a command":    {databaseImage(), data, shopStack, storing("shop_store", data, otherCommand), "--prune"},
		"renamed with an image":     {databaseImage(), data, shopStack, storing("shop_store", data, otherImage), "--prune"},
		"renamed and pruned":        {databaseImage(), data, shopStack, storing("shop_store", data, prune), ""},
		"renamed without volumes":   {databaseImage(), nil, shopStack, storing("shop_store", nil, prune), "keep the old name"},
		"renamed by docker":         {databaseImage(), data, docker, storing("shop_store", data, otherCommand), "shoal service rm shop_db"},
		"cron container by docker":  {declared, data, docker, storing("shop_cron", data, otherCommand), ""},
		"another stack's volume":    {imageKind{}, data, staging, storing("staging_db", namedVolume("shop_data", "staging")), "belongs to stack shop"},
		"external volume":           {imageKind{}, data, staging, storing("staging_db", namedVolume("shop_data", "")), ""},
		"second server on external": {databaseImage(), data, staging, storing("staging_db", namedVolume("shop_data", "")), "both would write"},
		"a database's directory":    {databaseImage(), dir, staging, storing("staging_db", dir, otherImage), "has the PostgreSQL files"},
		"media directory":           {imageKind{}, dir, staging, storing("staging_db", dir), ""},
		"renamed volume":            {imageKind{}, data, shopStack, storing("shop_db", namedVolume("shop_new", "shop")), "name: shop_data"},
		"renamed volume and service": {
			imageKind{}, data, shopStack, storing("shop_store", namedVolume("shop_new", "shop"), prune), "name: shop_data",
		},
		"renamed directory":        {imageKind{}, dir, shopStack, storing("shop_db", hostDirectory("/srv/new")), "the empty directory /srv/new"},
		"mistyped target":          {databaseImage(), data, shopStack, storing("shop_db", movedData), "moves from there to /dat"},
		"target with a setting":    {databaseImage(), data, shopStack, storing("shop_db", movedData, otherCommand), ""},
		"dropped mount":            {databaseImage(), data, shopStack, storing("shop_db", nil), "no longer mounts volume shop_data"},
		"dropped uploads":          {imageKind{}, data, shopStack, storing("shop_db", nil), ""},
		"anonymous gets a name":    {databaseImage(), nil, shopStack, storing("shop_db", data), ""},
		"anonymous to a directory": {databaseImage(), nil, shopStack, storing("shop_db", dir), "mount a named volume there"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.post(shopStack, storing("shop_db", test.mounts))
				c.reportData(test.image)
				var request any = test.next
				if test.path == docker {
					request = test.next.Spec.Services[0]
				}
				if test.refusal != "" {
					c.refused(test.path, request, test.refusal)
				} else {
					c.ok(c.request(http.MethodPost, test.path, request, nil))
				}
			})
		})
	}
}

func TestReplicasThatAlreadyWriteTogetherAreAProblem(t *testing.T) {
	run(t, func(c *cluster) {
		pair := storing("shop_db", namedVolume("shop_data", "shop"), twoReplicas)
		c.post(shopStack, pair)
		c.reportData(databaseImage())
		containerOf(&pair).Env = []string{"A=1"}
		c.post(shopStack, pair) // a change that adds no writer is accepted
		c.wait(time.Minute)
		c.runFix(c.problem(notify.TwoWriters).Fix)
		c.wait(time.Minute)
		c.equal("problem", c.problem(notify.TwoWriters).Summary, "")
	})
}

func TestProjectDirectoryBelongsToItsStack(t *testing.T) {
	type client struct {
		stack, checkout  string
		hasFiles, onNode bool
	}
	for name, test := range map[string]struct {
		image  imageKind
		second client
		want   string
	}{
		"a colleague":               {imageKind{}, client{stack: "shop", checkout: "/home/b"}, "/home/a/data"},
		"a colleague with files":    {imageKind{}, client{stack: "shop", checkout: "/home/b", hasFiles: true}, "/home/a/data"},
		"a release on the node":     {imageKind{}, client{"shop", "/srv/2", true, true}, "/srv/2/data"},
		"another database on it":    {databaseImage(), client{"shop", "/srv/2", true, true}, "/home/a/data"},
		"staging":                   {imageKind{}, client{stack: "staging", checkout: "/home/a"}, "/home/a/.shoal/staging/data"},
		"staging elsewhere":         {imageKind{}, client{stack: "staging", checkout: "/home/b"}, "/home/b/data"},
		"staging on the same files": {imageKind{}, client{"staging", "/home/a", true, true}, "has the files of service shop_db"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				deploy := func(from client) string {
					d := storing(from.stack+"_db", hostDirectory(from.checkout+"/data"))
					d.ProjectPaths = []stackspec.ProjectPath{{Source: from.checkout + "/data", Relative: "data", HasFiles: from.hasFiles, OnNode: from.onNode}}
					if from.hasFiles {
						d.Spec.Services[0].Run = nil
					}
					if err := c.request(http.MethodPost, "/shoal/v1/stacks/"+from.stack, d, nil); err != nil {
						return err.Error()
					}
					c.wait(20 * time.Second)
					return c.store.View().ServiceByName(from.stack + "_db").Spec.TaskTemplate.ContainerSpec.Mounts[0].Source
				}
				deploy(client{stack: "shop", checkout: "/home/a"})
				c.reportData(test.image)
				got := []string{deploy(test.second), deploy(test.second)}
				if slices.ContainsFunc(got, func(text string) bool { return !strings.Contains(text, test.want) }) {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}

func TestDatabaseThatHasNotWrittenYetStopsFirst(t *testing.T) {
	run(t, func(c *cluster) {
		d := storing("shop_db", nil)
		d.Spec.Services[0].UpdateConfig = &swarm.UpdateConfig{Order: swarm.UpdateOrderStartFirst}
		c.post(shopStack, d)
		v := c.store.View()
		old := slices.Collect(v.Tasks())[0]
		c.apply(binding.PlanStorage(state.NewDraft(v), old.ID, &taskstate.Storage{Database: "Redis", Unwritten: "/data"}, time.Now()))
		c.refused(shopStack, storing("shop_db", nil, twoReplicas), "would start empty beside the first")
		c.locked(func() { c.stopsHang = true })
		containerOf(&d).Image = "db:2"
		c.post(shopStack, d)
		if starts := c.starts(); strings.Contains(starts, "db:2") {
			t.Errorf("the new task has started while the old one may still write: %s", starts)
		}
	})
}

func TestNodesCheckTheExtraReplicasOfANewService(t *testing.T) {
	identity := func(d *stackspec.Deploy) { d.Spec.Services[0].Run = &runspec.Spec{Identity: "stable"} }
	apart := func(d *stackspec.Deploy) {
		d.Spec.Services[0].TaskTemplate.Placement = &swarm.Placement{MaxReplicas: 1}
	}
	for name, test := range map[string]struct {
		deploy  stackspec.Deploy
		isOlder bool
		want    string
	}{
		"no volumes":              {storing("shop_db", nil, twoReplicas), false, "[2]"},
		"a directory":             {storing("shop_db", hostDirectory("/srv/data"), twoReplicas), false, "[2]"},
		"one replica":             {storing("shop_db", nil), false, "[]"},
		"a directory per replica": {storing("shop_db", hostDirectory("/srv/{{.Task.Slot}}"), twoReplicas), false, "[]"},
		"a volume per replica":    {storing("shop_db", namedVolume("shop_{{.Task.Slot}}", "shop"), twoReplicas), false, "[]"},
		"a cache":                 {storing("shop_db", nil, twoReplicas, withLabel(volumespec.LabelOnNodeLoss, volumespec.Empty)), false, "[]"},
		"stable identities":       {storing("shop_db", nil, twoReplicas, identity), false, "[]"},
		"one on each node":        {storing("shop_db", hostDirectory("/srv/data"), twoReplicas, apart), false, "[]"},
		"from an earlier release": {storing("shop_db", nil, twoReplicas), true, "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.post(shopStack, test.deploy)
				if test.isOlder {
					older := *c.store.View().ServiceByName("shop_db")
					older.ChecksReplicas = false
					c.store.Put(&older)
				}
				containerOf(&test.deploy).Env = []string{"A=1"}
				c.post(shopStack, test.deploy)
				v := c.store.View()
				s := v.ServiceByName("shop_db")
				var slots []int
				for slot := 1; slot <= s.Replicas(); slot++ {
					if binding.IsExtraReplica(v, s, &state.Task{Slot: slot, Revision: s.Revision}) {
						slots = append(slots, slot)
					}
				}
				c.equal("slots", fmt.Sprint(slots), test.want)
			})
		})
	}
}

func placed(constraint string) func(*stackspec.Deploy) {
	return func(d *stackspec.Deploy) {
		d.Spec.Services[0].TaskTemplate.Placement = &swarm.Placement{Constraints: []string{constraint}}
	}
}

func TestConstraintsThatExcludeTheData(t *testing.T) {
	data := namedVolume("shop_data", "shop")
	cached := namedVolume("shop_data", "shop")
	cached[0].VolumeOptions.Labels[volumespec.LabelOnNodeLoss] = volumespec.Empty
	onH2 := placed("node.id==h2")
	prune := func(d *stackspec.Deploy) { d.Prune = true }
	stopped := func(d *stackspec.Deploy) {
		d.Spec.Services[0].Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64)}
	}
	const move = `run "shoal volume move shop_data --to h2"`
	for name, test := range map[string]struct {
		mounts  []mount.Mount
		next    stackspec.Deploy
		refusal string
	}{
		"renamed service":         {data, storing("shop_store", data, onH2, prune), "exclude node h1, which has the data: allow that node, or first " + move},
		"an update, which waits":  {data, storing("shop_db", data, onH2), ""},
		"update for the same one": {data, storing("shop_db", data, placed("node.id!=h2")), ""},
		"cache":                   {cached, storing("shop_db", cached, onH2), ""},
		"renamed cache":           {cached, storing("shop_store", cached, onH2, prune), ""},
		"scaled to zero":          {data, storing("shop_db", data, onH2, stopped), ""},
		"a peer with its own":     {data, storing("shop_peer", data, onH2), ""},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.post(shopStack, storing("shop_db", test.mounts, placed("node.id==h1")))
				c.reportData(databaseImage())
				if test.refusal != "" {
					c.refused(shopStack, test.next, test.refusal)
				} else {
					c.post(shopStack, test.next)
				}
			})
		})
	}
}

func TestDockerRenamesAServiceAndItsVolume(t *testing.T) {
	otherImage := func(d *stackspec.Deploy) { containerOf(d).Image = "tools:1" }
	renamed := namedVolume("shop_new", "shop")
	for name, test := range map[string]struct {
		stack     string
		next      stackspec.Deploy
		isRemoved bool
		refusal   string
	}{
		"both renamed":        {"shop", storing("shop_store", renamed), true, "name: shop_data"},
		"the same volume":     {"shop", storing("shop_store", namedVolume("shop_data", "shop")), true, ""},
		"another program":     {"shop", storing("shop_store", renamed, otherImage), true, ""},
		"another stack":       {"staging", storing("staging_db", namedVolume("staging_data", "staging")), true, ""},
		"a further database":  {"shop", storing("shop_store", renamed), false, ""},
		"without any volumes": {"shop", storing("shop_store", nil), true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				create := func(stack string, d stackspec.Deploy) stackspec.Service {
					s := d.Spec.Services[0]
					s.Labels = map[string]string{stackspec.Label: stack}
					return s
				}
				c.post("/services/create", create("shop", storing("shop_db", namedVolume("shop_data", "shop"))))
				c.reportData(databaseImage())
				c.wait(time.Minute)
				if test.isRemoved {
					c.ok(c.request(http.MethodDelete, "/services/shop_db", nil, nil))
					c.wait(time.Minute)
				}
				if test.refusal != "" {
					c.refused("/services/create", create(test.stack, test.next), test.refusal)
					c.post("/shoal/v1/volume-claims", volumespec.Claim{Name: "shop_new"})
				}
				c.post("/services/create", create(test.stack, test.next))
			})
		})
	}
}

func TestUndeleteAfterMoves(t *testing.T) {
	const volume = "/shoal/v1/volumes/shop_data"
	run(t, func(c *cluster) {
		data := namedVolume("shop_data", "shop")
		c.post(shopStack, storing("shop_db", data, placed("node.id==h1")))
		c.reportData(databaseImage())
		c.post(shopStack, storing("shop_db", data))
		for _, node := range []string{"h2", "h1", "h2"} {
			c.post(volume+"/move", volumespec.Move{Node: node})
			c.wait(time.Minute)
		}
		_, command, _ := strings.Cut(fmt.Sprint(c.request(http.MethodPost, volume+"/undelete", volumespec.Undelete{}, nil)), `run "`)
		words := strings.Fields(strings.TrimSuffix(command, `"`))
		c.contains(command, "shoal volume undelete ", " --as shop_data-old")
		c.post("/shoal/v1/volumes/"+words[3]+"/undelete", volumespec.Undelete{As: words[5]})

		current := binding.Copies(c.store.View(), "shop_data")[0]
		c.ok(c.request(http.MethodDelete, shopStack, nil, nil))
		c.wait(time.Minute)
		c.ok(c.request(http.MethodDelete, volume, nil, nil))
		c.post(volume+"/undelete", volumespec.Undelete{})
		c.equal("location", binding.Copies(c.store.View(), "shop_data")[0].Location.ID, current.Location.ID)
	})
}

func TestServiceUpdateWarnsOfAMissingSnapshot(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.lacksRsync = true })
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.wait(5 * time.Minute)
		update := func(edit func(*swarm.ContainerSpec)) string {
			db := get[api.Service](c, "/services/shop_db")
			edit(db.Spec.TaskTemplate.ContainerSpec)
			var response swarm.ServiceUpdateResponse
			c.ok(c.request(http.MethodPost, fmt.Sprint("/services/shop_db/update?version=", db.Version.Index), db.Spec, &response))
			c.wait(time.Minute)
			return strings.Join(response.Warnings, "\n")
		}
		c.equal("warnings for a variable", update(func(s *swarm.ContainerSpec) { s.Env = []string{"A=1"} }), "")
		c.contains(update(func(s *swarm.ContainerSpec) { s.Image = "db:2" }), "volume shop_db gets no snapshot", "rsync is not installed")
	})
}

func TestFilesInAProjectDirectoryRestartNothing(t *testing.T) {
	run(t, func(c *cluster) {
		d := storing("shop_db", hostDirectory("/srv/shop/data"))
		d.ProjectPaths = []stackspec.ProjectPath{{Source: "/srv/shop/data", Relative: "data", OnNode: true}}
		c.post(shopStack, d)
		c.reportData(databaseImage())
		c.starts()
		d.ProjectPaths[0].HasFiles = true
		d.Spec.Services[0].Run = nil
		c.post(shopStack, d)
		c.equal("new containers", c.starts(), "")
	})
}
