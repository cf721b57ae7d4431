package specdiff

import (
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/api/runspec"
	"shoal/api/stackspec"
)

func TestInCompose(t *testing.T) {
	for line, want := range map[string]string{
		"TaskTemplate.Resources.Limits.MemoryBytes=536870912":                  "deploy.resources.limits.memory=512M",
		"TaskTemplate.Resources.Reservations.MemoryBytes=1000":                 "deploy.resources.reservations.memory=1000B",
		"TaskTemplate.Resources.Limits.NanoCPUs=250000000":                     "deploy.resources.limits.cpus=0.25",
		"TaskTemplate.ContainerSpec.StopGracePeriod=90000000000":               "stop_grace_period=1m30s",
		"TaskTemplate.ContainerSpec.Healthcheck.StartInterval=1000000000":      "healthcheck.start_interval=1s",
		"TaskTemplate.ContainerSpec.Healthcheck.Retries=3":                     "healthcheck.retries=3",
		"TaskTemplate.ContainerSpec.Labels.com.Example.timeout=5":              "labels.com.Example.timeout=5",
		"TaskTemplate.ContainerSpec.Mounts[1].TmpfsOptions.SizeBytes=1024":     "volumes[1].tmpfs.size=1K",
		"TaskTemplate.ContainerSpec.Secrets[0].File.Mode=288":                  "secrets[0].mode=0440",
		"TaskTemplate.ContainerSpec.Args=serve":                                "command=serve",
		"TaskTemplate.LogDriver.Options.max-size=1024":                         "logging.options.max-size=1024",
		"TaskTemplate.Placement.Preferences[0].Spread.SpreadDescriptor=node.x": "deploy.placement.preferences[0].spread=node.x",
		"TaskTemplate.RestartPolicy.MaxAttempts=3":                             "deploy.restart_policy.max_attempts=3",
		"Labels.Tier=1":                                "deploy.labels.Tier=1",
		"Mode.Replicated.Replicas=2":                   "deploy.replicas=2",
		"UpdateConfig.Monitor=5000000000":              "deploy.update_config.monitor=5s",
		"EndpointSpec.Ports[0].PublishedPort=80":       "ports[0].published=80",
		"Run.ShmSize=1073741824":                       "shm_size=1G",
		"Run.MemorySwap=-1":                            "memswap_limit=-1",
		"Run.CpuPeriod=100000":                         "cpu_period=100000",
		"Run.Probes.Readiness.Period=2000000000":       "x-probes.readiness.period=2s",
		"Run.InitContainers[0].Spec.Image=migrate:2":   "pre_start[0].image=migrate:2",
		"NetworkPolicy.Egress.Allow[0].Subnet=1.0.0.0": "x-allow-egress[0].subnet=1.0.0.0",
		"DependsOn[0].Condition=service_healthy":       "depends_on[0].condition=service_healthy",
	} {
		path, value, _ := strings.Cut(line, "=")
		if got := (Line{Path: path, Value: value}).InCompose(); got.Path+"="+got.Value != want {
			t.Errorf("%s: got %s=%s, want %s", line, got.Path, got.Value, want)
		}
	}
}

func summaryService(name, image string, memory int64, env ...string) stackspec.Service {
	s := stackspec.Service{
		Name: name,
	}
	s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: image, Env: env}
	s.TaskTemplate.Resources = &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: memory}}
	return s
}

func TestSummaryNamesSettingsWithoutSecretsOrHashes(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("a", 64)
	built := summaryService("built", "built:latest", 0)
	built.Run = &runspec.Spec{ImageID: "sha256:" + strings.Repeat("b", 64)}
	from := stackspec.Spec{Services: []stackspec.Service{
		summaryService("built", "built:latest", 0), summaryService("db", "db:1", 0), summaryService("old", "old:1", 0),
		summaryService("same", "same:1", 0), summaryService("web", "web:1", 128<<20, "DSN=first"),
	}}
	to := stackspec.Spec{Services: []stackspec.Service{
		built, summaryService("db", "db:1"+digest, 0), summaryService("new", "new:1", 0),
		summaryService("same", "same:1", 0), summaryService("web", "web:2"+digest, 256<<20, "DSN=second"),
	}}
	want := []string{
		"service built: new build", "service db: new digest of image db:1", "service new: added", "service old: removed",
		"service web: image web:2, deploy.resources.limits.memory from 128M to 256M, variable DSN",
	}
	if got := Summary(from, to); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSummaryLeavesOutTheAutoscalersReplicas(t *testing.T) {
	spec := func(replicas uint64) stackspec.Spec {
		fixed := summaryService("fixed", "web:1", 0)
		fixed.Mode.Replicated = &swarm.ReplicatedService{Replicas: &replicas}
		automatic := fixed
		automatic.Name = "automatic"
		automatic.Autoscale = &autoscale.Policy{Max: 3}
		return stackspec.Spec{Services: []stackspec.Service{automatic, fixed}}
	}
	from := spec(1)
	if got := Summary(from, spec(0)); !slices.Equal(got, []string{"service fixed: deploy.replicas from 1 to 0"}) {
		t.Errorf("got %q", got)
	}
	if *from.Services[0].Mode.Replicated.Replicas != 1 {
		t.Error("the spec was changed")
	}
}

func TestSummaryHasCloneJobs(t *testing.T) {
	spec := func(image string) stackspec.Spec {
		return stackspec.Spec{CloneJobs: []stackspec.Service{summaryService("mask", image, 0)}}
	}
	if got := Summary(spec("db:1"), spec("db:2")); len(got) != 1 || !strings.HasPrefix(got[0], "service mask: ") {
		t.Errorf("got %q", got)
	}
}

func TestSummaryHasTheSecretOfACloneJob(t *testing.T) {
	spec := func(id string) stackspec.Spec {
		job := summaryService("mask", "db:1", 0)
		job.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: id, SecretName: "salt"}}
		return stackspec.Spec{CloneJobs: []stackspec.Service{job}, Secrets: []swarm.SecretSpec{{Name: "salt"}}}
	}
	if got := Summary(spec("first"), spec("second")); len(got) != 1 || !strings.HasPrefix(got[0], "secret salt: ") {
		t.Errorf("got %q", got)
	}
}

func TestServicesWithTheSameChangeShareALine(t *testing.T) {
	got := summarize([]Part{
		{Name: "service a", To: 1},
		{Name: "secret s", To: 1},
		{Name: "secret t", To: 1},
		{Name: "service b", From: 1},
		{Name: "service c", To: 1},
		{Name: "service d", To: 1},
		{Name: "service same", From: 1, To: 1},
	})
	if want := []string{"services a, c, d: added", "secret s: added", "secret t: added", "service b: removed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if names, omitted := Names(got); !slices.Equal(names, []string{"a", "c", "d", "s", "t", "b"}) || omitted != 0 {
		t.Errorf("the lines name %q and %d more", names, omitted)
	}
}
