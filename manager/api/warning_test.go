package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

func uploadsSpec(replicas uint64) swarm.ServiceSpec {
	spec := webSpec("blog_web", replicas)
	spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "blog_uploads", Target: "/uploads"}}
	return spec
}

func TestSplitVolumeIsReported(t *testing.T) {
	const split = "volume blog_uploads is not shared between nodes"
	nfs := &mount.Driver{Options: map[string]string{"type": "nfs", "device": ":/export"}}
	for name, c := range map[string]struct {
		replicas    uint64
		policy      string
		constraints []string
		options     *mount.VolumeOptions
		claim       bool
		want        bool
	}{
		"replicas":    {replicas: 3, want: true},
		"autoscaled":  {replicas: 1, policy: "cpu=70%,max=3", want: true},
		"advice only": {replicas: 1, policy: "cpu=70%,max=3,mode=advise"},
		"one replica": {replicas: 1},
		"one node":    {replicas: 3, constraints: []string{"node.id==a"}},
		"claim":       {replicas: 3, claim: true},
		"NFS":         {replicas: 3, options: &mount.VolumeOptions{DriverConfig: nfs}},
		"cache":       {replicas: 3, options: &mount.VolumeOptions{Labels: map[string]string{volumespec.LabelOnNodeLoss: volumespec.Empty}}},
	} {
		t.Run(name, func(t *testing.T) {
			h := volumeOperationHarness(t)
			spec := uploadsSpec(c.replicas)
			spec.TaskTemplate.Placement = &swarm.Placement{Constraints: c.constraints}
			spec.TaskTemplate.ContainerSpec.Mounts[0].VolumeOptions = c.options
			if c.policy != "" {
				spec.Labels = map[string]string{autoscale.Label: c.policy}
			}
			stack := stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: spec}}}
			if c.claim {
				stack.Claims = []volumespec.Claim{{Name: "blog_uploads"}}
			}
			got := strings.Join(h.deploy("blog", stackspec.Deploy{Spec: stack}).Warnings, "\n")
			if strings.Contains(got, split) != c.want || strings.Contains(got, " uploads:\n") != c.want {
				t.Errorf("deploy: %q", got)
			}
			spec.Name = "other"
			status, got := h.call("POST", "/services/create", spec)
			if status != http.StatusCreated || strings.Contains(got, "shoal volume create blog_uploads") != c.want {
				t.Errorf("create: %d %s", status, got)
			}
			if _, got := h.call("GET", "/shoal/v1/autoscalers/other", nil); c.policy != "" && strings.Contains(got, split) != c.want {
				t.Errorf("autoscaler: %s", got)
			}
		})
	}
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
