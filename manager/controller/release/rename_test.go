package release_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// writer returns a stack whose only service writes to the volume shop_data.
func writer(name string) stackspec.Deploy {
	var s stackspec.Service
	s.Name = name
	s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "db:1", Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: "shop_data", Target: "/data"}}}
	return stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{s}}}
}

func TestRenameStartsNoSecondWriter(t *testing.T) {
	type deploy = *stackspec.Deploy
	service := func(d deploy) *stackspec.Service { return &d.Spec.Services[0] }
	container := func(d deploy) *swarm.ContainerSpec { return service(d).TaskTemplate.ContainerSpec }
	place := func(d deploy, node string) {
		service(d).TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.id==" + node}}
	}
	const digest = "sha256:0123456789012345678901234567890123456789012345678901234567890123"
	for name, test := range map[string]struct {
		change  func(old, next deploy)
		refused bool
	}{
		"plain volume": {func(_, _ deploy) {}, true},
		"claim":        {func(old, _ deploy) { old.Spec.Claims = []volumespec.Claim{{Name: "shop_data"}} }, true},
		"new digest":   {func(_, next deploy) { container(next).Image += "@" + digest }, true},
		"built image": {func(old, next deploy) {
			container(next).Image = "shop-store:latest"
			service(old).Run = &runspec.Spec{ImageID: digest}
			service(next).Run = service(old).Run
		}, true},
		"prune":         {func(_, next deploy) { next.Prune = true }, false},
		"both defined":  {func(old, next deploy) { next.Spec.Services = append(next.Spec.Services, *service(old)) }, false},
		"other image":   {func(_, next deploy) { container(next).Image = "web:1" }, false},
		"other command": {func(_, next deploy) { container(next).Args = []string{"export"} }, false},
		"reader":        {func(_, next deploy) { container(next).Mounts[0].ReadOnly = true }, false},
		"shareable": {func(_, next deploy) {
			container(next).Mounts[0].VolumeOptions = &mount.VolumeOptions{Labels: map[string]string{volumespec.LabelShareable: "true"}}
		}, false},
		"other node": {func(old, next deploy) {
			place(old, "h1")
			place(next, "h2")
		}, false},
		"stopped":      {func(old, _ deploy) { service(old).Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(0))} }, false},
		"finished job": {func(old, _ deploy) { service(old).Mode.ReplicatedJob = &swarm.ReplicatedJob{} }, false},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				old := writer("shop_db")
				next := writer("shop_store")
				test.change(&old, &next)
				c.ok(c.request(http.MethodPost, shopStack, old, nil))
				c.wait(time.Minute)
				err := c.request(http.MethodPost, shopStack, next, nil)
				if !test.refused {
					c.ok(err)
					return
				}
				c.contains(fmt.Sprint(err), "volume shop_data beside service shop_db", "--prune")
			})
		})
	}
}

func TestARenameWithANewTagIsRefused(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", writer("shop_db"))
		next := writer("shop_store")
		next.Spec.Services[0].TaskTemplate.ContainerSpec.Image = "db:1.1"
		c.refused(shopStack, next, "beside service shop_db")
	})
}
