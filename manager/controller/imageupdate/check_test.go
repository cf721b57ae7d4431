package imageupdate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/opencontainers/go-digest"

	"shoal/api"
	"shoal/api/imagespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestFiftyServicesWithOneImageNeedOneLookup(t *testing.T) {
	c := &cluster{version: "1", Store: statetest.New()}
	for i := range 50 {
		service, revision := statetest.Service(fmt.Sprint("web", i), 1, statetest.InStack(fmt.Sprint("stack", i%5)))
		service.Spec.TaskTemplate.ContainerSpec.Image = "web:1@" + digest.FromString("1").String()
		c.Put(service, revision)
	}
	tags := New(Config{Store: c.Store, Resolve: c.resolve}).List(t.Context(), c.View(), nil)
	if len(tags) != 50 || tags[0].Newest == "" || tags[0].HasMoved() || c.lookups != 1 {
		t.Errorf("%d tags such as %+v after %d lookups", len(tags), tags[0], c.lookups)
	}
}

func TestAnotherPlatformRestartsNeitherServicesNorTheMinimumAge(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.deploy("shop", "1", &api.ImageUpdate{Mode: api.ImageUpdateAuto, MinAge: day})
		writes := c.Updates()
		c.push("1+s390x", "amd64")
		c.pass(2 * day)
		c.want("shop", "1")
		if c.Updates() != writes {
			c.t.Errorf("%d writes without a new image", c.Updates()-writes)
		}
		c.push("2", "amd64")
		c.pass(20 * time.Hour)
		c.push("2+s390x", "amd64")
		c.pass(4*time.Hour + checkEvery)
		c.want("shop", "2")
	})
}

func TestWhoIsLeftOutOfAnUpdate(t *testing.T) {
	asDatabase := func(c *cluster, s *state.Service) {
		container := *s.Spec.TaskTemplate.ContainerSpec
		container.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "data", Target: "/data"}}
		s.Spec.TaskTemplate.ContainerSpec = &container
		c.Put(&state.PersistentVolume{ID: "v1", Name: "data", Slots: []string{s.Spec.Name + ".1"}, PrivateTo: []string{s.Spec.Name}, Database: "Redis"})
	}
	for name, change := range map[string]func(*cluster, *state.Service){
		"database without a policy": asDatabase,
		"digest given by hand": func(_ *cluster, s *state.Service) {
			imagespec.NotePin(&s.Spec, s.Spec.TaskTemplate.ContainerSpec.Image)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.deploy("shop", "1", auto())
				worker := *c.View().ServiceByName("shop_worker")
				change(c, &worker)
				c.Put(&worker)
				c.push("2", "amd64")
				c.pass(checkEvery)
				for service, version := range map[string]string{"shop_web": "2", "shop_worker": "1"} {
					if image := c.View().ServiceByName(service).Spec.TaskTemplate.ContainerSpec.Image; !strings.HasSuffix(image, digest.FromString(version).String()) {
						c.t.Errorf("%s does not run version %s; record %+v", service, version, c.record())
					}
				}
			})
		})
	}
}
