package volume_test

import (
	"fmt"
	"net/http"
	"testing"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func (c *cluster) supportIdentity() {
	for _, id := range []string{"h1", "h2", "h3"} {
		c.node(id, func(n *state.Node) { n.Capabilities = append(n.Capabilities, "Run.Identity") })
	}
}

func (c *cluster) setIdentity(name, identity string) error {
	defer c.settle()
	var s api.Service
	c.ok(c.request(http.MethodGet, "/services/"+name, nil, &s))
	s.Spec.Run = &runspec.Spec{Identity: identity}
	return c.request(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d", name, s.Version.Index), s.Spec, nil)
}

func TestVolumesStayWithTheirReplicas(t *testing.T) {
	for first, identities := range [][2]string{{"db", ""}, {"", "db"}} {
		run(t, func(c *cluster) {
			c.supportIdentity()
			c.claim(volumespec.Claim{Name: "data", Per: volumespec.PerReplica, OnScaleDown: volumespec.Delete})
			c.create("db", mounts("data"), scale(0))
			c.ok(c.setIdentity("db", identities[0]))
			c.update("db", scale(2))
			two := c.running("db")
			c.ok(c.setIdentity("db", identities[1]))
			c.expect("db", two)
			c.update("db", scale(3))
			for i := range 3 {
				if got, want := c.volume(fmt.Sprint("data.", first+i)).Slots, fmt.Sprint("db.", i+1); len(got) != 1 || got[0] != want {
					c.t.Errorf("data.%d belongs to %v, want %s", first+i, got, want)
				}
			}
			c.update("db", scale(2))
			c.expect("db", two)
			if trash := c.trash(); len(trash) != 1 || trash[0].Replica != fmt.Sprint(first+2) {
				c.t.Errorf("trash after scaling down: %+v", trash)
			}
		})
	}
}

func TestIdentityIsRefusedWhileSlotsWithDataHaveGaps(t *testing.T) {
	run(t, func(c *cluster) {
		c.supportIdentity()
		c.create("db", mounts("data"), scale(1))
		for task := range c.store.View().Tasks() {
			third := *task
			third.ID, third.Slot, third.Volumes = "third", 3, nil
			c.store.Apply(state.Delete(state.KindTask, task.ID), state.Put(&third))
		}
		c.refused(c.setIdentity("db", "db"), "scale it to 3 replicas first")
	})
}
