package release_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

func (c *cluster) reportMount(service string, m taskstate.DataMount) {
	v := c.store.View()
	for task := range v.TasksOfService(v.ServiceByName(service).ID) {
		if task.Status.State == taskstate.Running {
			c.apply(safeguard.PlanStorage(state.NewDraft(v), task.ID, &taskstate.Storage{Mounts: []taskstate.DataMount{m}}, time.Now()))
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
