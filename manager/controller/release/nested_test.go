package release_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func (c *cluster) reportMount(service string, m taskstate.DataMount) {
	v := c.store.View()
	for task := range v.TasksOfService(v.ServiceByName(service).ID) {
		if task.Status.State == taskstate.Running {
			c.reportStorage(task.ID, &taskstate.Storage{Mounts: []taskstate.DataMount{m}})
		}
	}
}

func TestNestedDirectories(t *testing.T) {
	const outer, inner = "/srv/data", "/srv/data/inner"
	for name, test := range map[string]struct {
		reported                     taskstate.DataMount
		isReader, isEmpty, isForeign bool
		volume, uncovered            string
	}{
		"directory":             {volume: outer},
		"file":                  {reported: taskstate.DataMount{File: true}, volume: outer},
		"reader":                {isReader: true, volume: outer},
		"empty directory":       {isEmpty: true, volume: outer},
		"on one disk":           {reported: taskstate.DataMount{Boundary: "/srv"}, volume: outer},
		"another disk":          {reported: taskstate.DataMount{Boundary: inner}, volume: inner},
		"database":              {reported: taskstate.DataMount{Private: true}, volume: inner},
		"another stack":         {isForeign: true, volume: inner},
		"file of another stack": {reported: taskstate.DataMount{File: true}, isForeign: true, uncovered: inner},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				sameNode := placed("node.id==h1")
				shop := storing("shop_app", hostDirectory(outer), sameNode)
				service := "shop_inner"
				if test.isForeign {
					service = "staging_inner"
				}
				other := storing(service, hostDirectory(inner), sameNode, func(d *stackspec.Deploy) { containerOf(d).Mounts[0].ReadOnly = test.isReader })
				if test.isForeign {
					c.post("/shoal/v1/stacks/staging", other)
				} else {
					shop.Spec.Services = append(shop.Spec.Services, other.Spec.Services...)
				}
				c.post(shopStack, shop)
				test.reported.HostPath = inner
				if !test.isReader && !test.isEmpty {
					c.reportMount(service, test.reported)
				}
				c.reportMount("shop_app", taskstate.DataMount{HostPath: outer})

				v := c.store.View()
				var bound, uncovered []string
				for p := range v.PersistentVolumes("") {
					if slices.Contains(p.Slots, service+".1") {
						bound = append(bound, p.HostPath)
					}
				}
				for _, data := range query.UncoveredData(v) {
					if _, isOfService := data.Owner.(*state.Service); isOfService {
						uncovered = append(uncovered, data.Name)
					}
				}
				c.equal("volumes of the running task", strings.Join(bound, " "), test.volume)
				c.equal("volume of the next task", binding.TrackedDirectory(v, &v.ServiceByName(service).Spec, inner), test.volume)
				c.equal("paths without a volume", strings.Join(uncovered, " "), test.uncovered)
			})
		})
	}
}

func TestPartsOfAProjectDirectoryStartOnOneNode(t *testing.T) {
	for _, outer := range []string{"shop_a", "shop_b", "shop_c"} {
		run(t, func(c *cluster) {
			var shop stackspec.Deploy
			for _, service := range []string{"shop_a", "shop_b", "shop_c"} {
				dir := "data/" + service
				if service == outer {
					dir = "data"
				}
				shop.Spec.Services = append(shop.Spec.Services, storing(service, hostDirectory("/home/a/"+dir)).Spec.Services...)
				shop.ProjectPaths = append(shop.ProjectPaths, stackspec.ProjectPath{Source: "/home/a/" + dir, Relative: dir})
			}
			c.post(shopStack, shop)
			var nodes []string
			for task := range c.store.View().Tasks() {
				nodes = append(nodes, task.NodeID)
			}
			if len(nodes) != 3 || len(slices.Compact(slices.Clone(nodes))) != 1 {
				t.Errorf("with the whole directory in %s, the tasks are on %q", outer, nodes)
			}
		})
	}
}

// withPart returns a stack whose service shop_app mounts /srv/data, and shop_part the given directory.
func withPart(dir string, edits ...func(*stackspec.Deploy)) stackspec.Deploy {
	shop := storing("shop_app", hostDirectory("/srv/data"))
	shop.Spec.Services = append(shop.Spec.Services, storing("shop_part", hostDirectory(dir), edits...).Spec.Services...)
	return shop
}

// deployWithPart deploys withPart, and lets shop_part start once its directory is tracked.
func (c *cluster) deployWithPart(dir string, edits ...func(*stackspec.Deploy)) {
	c.post(shopStack, storing("shop_app", hostDirectory("/srv/data")))
	c.reportMount("shop_app", taskstate.DataMount{HostPath: "/srv/data"})
	c.post(shopStack, withPart(dir, edits...))
	c.reportMount("shop_part", taskstate.DataMount{HostPath: dir})
}

func TestChangedPathInsideADirectory(t *testing.T) {
	for name, test := range map[string]struct{ from, to, refusal string }{
		"another part":      {"/srv/data/uploads", "/srv/data/uploads2", "the empty directory /srv/data/uploads2"},
		"whole to part":     {"/srv/data", "/srv/data/uploads", "the empty directory /srv/data/uploads"},
		"part to elsewhere": {"/srv/data/uploads", "/srv/uploads", "the empty directory /srv/uploads"},
		"part to whole":     {"/srv/data/uploads", "/srv/data", ""},
		"same part":         {"/srv/data/uploads", "/srv/data/uploads/", ""},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deployWithPart(test.from)
				if test.refusal != "" {
					c.refused(shopStack, withPart(test.to), test.refusal)
				} else {
					c.post(shopStack, withPart(test.to))
				}
			})
		})
	}
}

func TestAPartKeepsItsVolumeThroughARenameAndARollback(t *testing.T) {
	const part = "/srv/data/uploads"
	run(t, func(c *cluster) {
		usesDirectory := func(service string) {
			t.Helper()
			v := c.store.View()
			var volumes []string
			for task := range v.TasksOfService(v.ServiceByName(service).ID) {
				for _, tv := range task.Volumes {
					if task.Status.State == taskstate.Running {
						volumes = append(volumes, v.PersistentVolume(tv.VolumeID).HostPath)
					}
				}
			}
			c.equal("volumes of "+service, strings.Join(volumes, " "), "/srv/data")
		}
		c.deployWithPart(part)
		renamed := withPart(part)
		renamed.Spec.Services[1].Name = "shop_uploads"
		renamed.Prune = true
		c.post(shopStack, renamed)
		usesDirectory("shop_uploads")
		c.post(shopStack+"/rollback", nil)
		usesDirectory("shop_part")
	})
}

func TestACacheInsideALostDirectoryDoesNotEmptyIt(t *testing.T) {
	run(t, func(c *cluster) {
		c.post(shopStack, storing("shop_app", hostDirectory("/srv/data")))
		c.reportMount("shop_app", taskstate.DataMount{HostPath: "/srv/data"})
		was := binding.Copies(c.store.View(), binding.DirectoryName("/srv/data"))[0]
		c.locked(func() { delete(c.data, was.Location.ID) })
		c.wait(time.Minute)
		cache := withLabel(volumespec.LabelOnNodeLoss, volumespec.Empty)
		c.post(shopStack, withPart("/srv/data/cache", cache, placed("node.id=="+was.Location.NodeID)))
		if p := c.store.View().PersistentVolume(was.ID); p.Phase != volumespec.Lost || p.Location.ID != was.Location.ID {
			t.Errorf("the lost volume has become %+v", p)
		}
	})
}

func TestChangedPathToADirectoryThatExists(t *testing.T) {
	run(t, func(c *cluster) {
		c.deployWithPart("/srv/data/uploads")
		c.refused(shopStack, withPart("/srv/data/photos"), "set bind.create_host_path to false if the directory exists")
		c.post(shopStack, withPart("/srv/data/photos", func(d *stackspec.Deploy) { d.Spec.Services[0].Run = nil }))
	})
}

func TestChangedPathToThePartOfAnotherService(t *testing.T) {
	run(t, func(c *cluster) {
		withThird := func(dir string) stackspec.Deploy {
			shop := withPart(dir)
			shop.Spec.Services = append(shop.Spec.Services, storing("shop_third", hostDirectory("/srv/data/photos")).Spec.Services...)
			return shop
		}
		c.deployWithPart("/srv/data/uploads")
		c.refused(shopStack, withThird("/srv/data/photos"), "the empty directory /srv/data/photos")
		c.post(shopStack, withThird("/srv/data/uploads"))
		c.post(shopStack, withThird("/srv/data/photos"))
	})
}
