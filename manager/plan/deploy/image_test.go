package deploy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/id"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// following returns a service of the stack shop. The words are auto, notify, checked, routed, volume and bind.
func following(name, image, words string) (s stackspec.Service) {
	s.Name = "shop_" + name
	s.Labels = map[string]string{stackspec.Label: "shop", stackspec.ImageLabel: image}
	c := &swarm.ContainerSpec{Image: image}
	s.TaskTemplate.ContainerSpec = c
	for word := range strings.FieldsSeq(words) {
		switch word {
		case "checked":
			c.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "true"}}
		case "routed":
			s.Labels[ingress.Label] = "shop.example.com:80"
		case "volume":
			c.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "shop_data", Target: "/data"}}
		case "bind":
			c.Mounts = []mount.Mount{{Type: mount.TypeBind, Source: "/srv/data", Target: "/data"}}
		default:
			s.ImageUpdate = &api.ImageUpdate{Mode: api.ImageUpdateMode(word)}
		}
	}
	return s
}

func TestWhichImageUpdatesAreRefused(t *testing.T) {
	type services = []stackspec.Service
	with := func(policy api.ImageUpdate) services {
		s := following("web", "web:1", "checked")
		s.ImageUpdate = &policy
		return services{s}
	}
	mesh := allocator.Ingress(netip.MustParsePrefix("10.0.0.0/8"), 24)
	mesh.ID = "ingress"
	v := statetest.View(&state.Cluster{FeatureLevel: state.Level}, mesh)
	for name, c := range map[string]struct {
		services services
		want     string
	}{
		"a health check":           {services{following("web", "web:1", "auto checked")}, ""},
		"a route":                  {services{following("web", "web:1", "auto routed")}, ""},
		"a check of the same tag":  {services{following("web", "web:1", "routed"), following("worker", "web:1", "auto")}, ""},
		"a plan of builds":         {services{following("web", "shop-web", "auto routed volume"), following("worker", "shop-worker", "auto")}, ""},
		"a notice needs no check":  {services{following("db", "db", "notify volume")}, ""},
		"latest without data":      {services{following("web", "web", "auto checked")}, ""},
		"a version with data":      {services{following("db", "registry.example:5000/db:17", "auto checked volume")}, ""},
		"no check":                 {services{following("web", "web:1", "auto")}, "nothing would detect"},
		"a check of another image": {services{following("web", "web:1", "routed"), following("db", "db:1", "auto")}, "nothing would detect"},
		"latest with data":         {services{following("db", "registry.example:5000/db", "auto checked volume")}, "major version"},
		"latest with a bind":       {services{following("db", "db", "auto checked bind")}, "major version"},
		"latest with shared data":  {services{following("db", "db", "checked volume"), following("dump", "db:latest", "auto")}, "major version"},
		"a digest":                 {services{following("web", "web:1@sha256:"+strings.Repeat("a", 64), "notify")}, "never moves"},
		"an unknown mode":          {services{following("web", "web:1", "always")}, "use auto, notify or off"},
		"a bad schedule":           {with(api.ImageUpdate{Mode: api.ImageUpdateAuto, Schedule: "nightly"}), "invalid schedule"},
		"a zone alone":             {with(api.ImageUpdate{Mode: api.ImageUpdateAuto, TimeZone: "UTC"}), "no effect"},
		"a scheduled notice":       {with(api.ImageUpdate{Mode: api.ImageUpdateNotify, Schedule: "@daily"}), "no effect"},
		"a negative age":           {with(api.ImageUpdate{Mode: api.ImageUpdateAuto, MinAge: -time.Hour}), "min_age"},
	} {
		request := &stackspec.Deploy{Spec: stackspec.Spec{Services: c.services}}
		err := CheckStack("shop", &request.Spec)
		if err == nil {
			_, err = PlanDeploy(v, "shop", request, nil, time.Now(), id.New)
		}
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
