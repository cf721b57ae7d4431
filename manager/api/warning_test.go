package api_test

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

func uploadsSpec(replicas uint64) swarm.ServiceSpec {
	spec := webSpec("blog_web", replicas)
	spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "blog_uploads", Target: "/uploads"}}
	return spec
}

func TestIgnoredLabelsAreReported(t *testing.T) {
	spec := webSpec("web", 1)
	spec.Labels = map[string]string{"shoal.autoscaling": "max=3", "traefik.http.routers.a.rule": "Host(`a.test`)"}
	spec.TaskTemplate.ContainerSpec.Labels = map[string]string{"shoal.route": "a.test:80"}
	_, got := volumeOperationHarness(t).call("POST", "/services/create", spec)
	for _, want := range []string{`did you mean \"shoal.autoscale\"?`, "move it to --label", "--traefik-labels"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}

func TestWhyExplainsAStack(t *testing.T) {
	h := volumeOperationHarness(t)
	h.deploy("blog", stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: uploadsSpec(1)}}}})
	if why := h.why("blog"); why.Kind != "stack" || why.Cause != "service blog_web: "+h.why("blog_web").Cause {
		t.Errorf("%+v", why)
	}
}

func TestWhyPrefersAStackToTheStartOfAnID(t *testing.T) {
	h := volumeOperationHarness(t)
	h.deploy("blog", stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: uploadsSpec(1)}}}})
	name := h.why("blog_web").ID[:6]
	if why := h.why(name); why.Kind != "service" {
		t.Errorf("without such a stack: %+v", why)
	}
	h.deploy(name, stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: webSpec(name+"_web", 1)}}}})
	if why := h.why(name); why.Kind != "stack" {
		t.Errorf("%+v", why)
	}
}
