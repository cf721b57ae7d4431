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
	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
)

func (c *cluster) prepareOneOff(service string, r api.OneOffRequest) (o api.OneOff) {
	c.t.Helper()
	c.ok(c.request(http.MethodPost, "/shoal/v1/services/"+service+"/run", r, &o))
	c.wait(5 * time.Second)
	return c.renew(o, "")
}

func (c *cluster) renew(o api.OneOff, start string) (next api.OneOff) {
	c.t.Helper()
	c.ok(c.request(http.MethodPost, "/shoal/v1/services/"+o.ServiceID+"/heartbeat", api.OneOffHeartbeat{Start: start}, &next))
	return next
}

func TestOneOffLivesAsLongAsItsClient(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("endless")
		content.Spec.Services[0].EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: 80}}}
		content.Spec.Services[0].TaskTemplate.Networks[0].Aliases = []string{"web"}
		content.Spec.Services[0].TaskTemplate.ContainerSpec.Labels = map[string]string{"traefik.enable": "true", assignment.SocketLabel: "engine"}
		c.succeeds("", c.deploy(content))
		c.starts()

		o := c.prepareOneOff("shop_web", api.OneOffRequest{})
		c.equal("started before the client attached", c.starts(), "")
		if s := c.store.View().Service(o.ServiceID); !o.Prepared || len(s.Endpoint.Ports)+len(s.Spec.TaskTemplate.Networks[0].Aliases) > 0 {
			t.Fatalf("%+v has the service %+v", o, s)
		}
		c.equal("labels", fmt.Sprint(c.store.View().Service(o.ServiceID).Spec.TaskTemplate.ContainerSpec.Labels),
			"map[shoal.docker-socket:engine shoal.one-off:shop_web]")
		renew := func() { o = c.renew(o, o.TaskID) }
		c.start("", c.deploy(chart("web:2"))) // it neither prunes the task nor waits for it
		c.equal("error", c.finish(renew).Error, "")
		c.elect()
		for range 4 {
			c.wait(api.OneOffLease / 2)
			renew()
		}
		if started := c.starts(); o.Ended || strings.Count(started, "=endless") != 1 || len(get[stackspec.Stack](c, shopStack).Services) != 2 {
			t.Fatalf("%+v after %s", o, started)
		}
		c.wait(api.OneOffLease + 2*time.Second)
		c.equal("services", c.services(), "db=db:1 web=web:2")

		c.prepareOneOff("shop_web", api.OneOffRequest{})
		c.start("/uninstall", appspec.Uninstall{})
		c.wait(api.OneOffLease / 2)
		c.equal("services", c.services(), "")
	})
}

func TestOneOffUsesTheVolumeOfAReplica(t *testing.T) {
	const path = "/shoal/v1/services/shop_db/run"
	command := api.OneOffRequest{Entrypoint: []string{"check"}, Replica: 2}
	for _, access := range []volumespec.Access{volumespec.SingleNode, volumespec.SingleWriter} {
		run(t, func(c *cluster) {
			content := chart("web:1")
			content.Spec.Claims[0].Per, content.Spec.Claims[0].Access = volumespec.PerReplica, access
			db := &swarm.ReplicatedService{Replicas: new(uint64(2))}
			content.Spec.Services[1].Mode.Replicated = db
			server := content.Spec.Services[1].TaskTemplate.ContainerSpec
			server.Command, server.Env = []string{"serve"}, []string{"SLOT={{.Task.Slot}}"}
			c.succeeds("", c.deploy(content))
			c.refused(path, api.OneOffRequest{}, "must not run twice")
			c.refused(path, api.OneOffRequest{Args: []string{"check"}}, "--entrypoint")
			c.refused(path, api.OneOffRequest{Replica: 3}, "has no slot 3")
			if access == volumespec.SingleWriter {
				c.refused(path, command, "in use by task shop_db.2")
				omitting := command
				omitting.OmitVolumesInUse = true
				c.contains(c.prepareOneOff("shop_db", omitting).Warning, "in place of volume shop_db")
				*db.Replicas = 0
				c.succeeds("", c.deploy(content))
			}
			o := c.prepareOneOff("shop_db", command)
			v := c.store.View()
			c.equal("variables", fmt.Sprint(v.Service(o.ServiceID).Spec.TaskTemplate.ContainerSpec.Env), "[SLOT=2]")
			volume := v.PersistentVolume(v.Task(o.TaskID).Volumes[0].VolumeID)
			c.equal("slots and volumes", fmt.Sprint(volume.Slots, len(v.VolumesOfClaim("shop_db"))), "[shop_db.2] 2")
			c.renew(o, o.TaskID)
			c.wait(5 * time.Second)
			if end := c.renew(o, o.TaskID); end.ExitCode == nil || *end.ExitCode != 0 {
				t.Errorf("the task has not succeeded: %+v", end)
			}
		})
	}
}

func TestOneOffOmitsAVolumeInUse(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("web:1")
		content.Spec.Claims[0].Access = volumespec.SingleWriter
		db := &content.Spec.Services[1]
		spec := db.TaskTemplate.ContainerSpec
		spec.Mounts = []mount.Mount{
			{Type: mount.TypeVolume, Source: "shop_db", Target: "/data"},
			{Type: mount.TypeVolume, Source: "shop_db", Target: runspec.UnmountedPrefix + "db"},
			{Type: mount.TypeVolume, Source: "dumps", Target: "/dumps"},
		}
		db.Run = &runspec.Spec{Volumes: []runspec.Volume{{Name: "db", Mount: spec.Mounts[1].Target}}}
		db.Run.Mounts = []runspec.VolumeMount{{Volume: "db", Target: "/wal", Subpath: "wal"}}
		for node := range c.store.View().Nodes() {
			next := *node
			next.Capabilities = slices.Concat(node.Capabilities, assignment.RunCapabilities(db.Run))
			c.store.Put(&next)
		}
		c.succeeds("", c.deploy(content))
		c.refused("/shoal/v1/services/shop_db/run", api.OneOffRequest{OmitVolumesInUse: true}, "must not run twice")

		o := c.prepareOneOff("shop_db", api.OneOffRequest{Args: []string{"psql"}, OmitVolumesInUse: true})
		c.contains(o.Warning, "in place of volume shop_db, which")
		v := c.store.View()
		s := v.Service(o.ServiceID)
		want := []mount.Mount{{Type: mount.TypeTmpfs, Target: "/data", ReadOnly: true}, spec.Mounts[2]}
		if got := s.Spec.TaskTemplate.ContainerSpec.Mounts; !o.Prepared || !state.SameJSON(got, want) || v.RunOf(s).Volumes[0].Directory == nil {
			t.Errorf("%+v has the mounts %+v and the volumes %+v", o, got, v.RunOf(s).Volumes)
		}
	})
}
