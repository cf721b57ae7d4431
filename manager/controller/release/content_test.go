package release_test

import (
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

type part = func(*appspec.Content)

// chart returns content with a database on a claim, and a web service with this image.
func chart(web string, parts ...part) appspec.Content {
	c := appspec.Content{Chart: appspec.Chart{Name: "shop", Version: "1.0.0"}, Values: "image: " + web}
	c.Spec.Networks = []network.CreateRequest{{Name: "shop_default"}}
	c.Spec.Services = []stackspec.Service{service("web", web)}
	c.Spec.Services[0].DependsOn = []api.Dependency{{Service: "shop_db", Condition: api.Started}}
	for _, p := range append([]part{database("db", "db:1")}, parts...) {
		p(&c)
	}
	return c
}

func service(name, image string) stackspec.Service {
	s := stackspec.Service{
		Name: "shop_" + name,
	}
	s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: image}
	s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "shop_default"}}
	return s
}

func mounting(s stackspec.Service, volume string) stackspec.Service {
	s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: volume, Target: "/data"}}
	return s
}

// database adds a service with a claim of the same name.
func database(name, image string) part {
	return func(c *appspec.Content) {
		c.Spec.Services = append(c.Spec.Services, mounting(service(name, image), "shop_"+name))
		c.Spec.Claims = append(c.Spec.Claims, volumespec.Claim{Name: "shop_" + name})
	}
}

func hook(name, image string, weight int, events ...appspec.Event) part {
	return func(c *appspec.Content) {
		s := service(name, image)
		s.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
		s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
		c.Hooks = append(c.Hooks, appspec.Hook{Events: events, Weight: weight, Service: s})
	}
}

// migration is a hook that waits for the database and writes to its volume.
func migration(image string) part {
	return func(c *appspec.Content) {
		hook("migrate", image, 0, appspec.PreInstall, appspec.PreUpgrade)(c)
		s := &c.Hooks[len(c.Hooks)-1].Service
		*s = mounting(*s, "shop_db")
		s.DependsOn = []api.Dependency{{Service: "shop_db", Condition: api.Started}}
	}
}

// password adds a secret for the web service and all hooks, which also print it.
func password(name, value string) part {
	return func(c *appspec.Content) {
		c.Sensitive = append(c.Sensitive, value)
		c.Spec.Secrets = append(c.Spec.Secrets, swarm.SecretSpec{Name: name, Data: []byte(value)})
		use := func(s *swarm.ContainerSpec) {
			s.Secrets = append(s.Secrets, &swarm.SecretReference{SecretName: name, File: &swarm.SecretReferenceFileTarget{Name: name, UID: "0", GID: "0"}})
		}
		use(c.Spec.Services[0].TaskTemplate.ContainerSpec)
		for _, h := range c.Hooks {
			use(h.Service.TaskTemplate.ContainerSpec)
			h.Service.TaskTemplate.ContainerSpec.Env = []string{"DSN=db://shop:" + value + "@db"}
		}
	}
}
