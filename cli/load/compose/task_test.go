package compose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
)

const taskFile = "testdata/spec/task.yaml"

func loadTask(t *testing.T, name string) stackspec.Service {
	t.Helper()
	p, err := Load(t.Context(), Options{Files: []string{taskFile}, Stack: "s", Env: []string{"TOKEN=x"}})
	if err != nil || len(p.Warnings) > 0 {
		t.Fatal(err, p)
	}
	i := slices.IndexFunc(p.Spec.Services, func(s stackspec.Service) bool { return s.Name == name })
	if i < 0 {
		t.Fatalf("no service %s", name)
	}
	return p.Spec.Services[i]
}

func TestTaskExtensions(t *testing.T) {
	s := loadTask(t, "s_db")
	type extensions struct {
		Probes     *runspec.Probes
		Env        []runspec.EnvVar
		FSGroup    *runspec.FSGroup
		Identity   string
		Endpoints  []api.Endpoint
		Scheduling *schedspec.Policy
	}
	want := extensions{
		Probes: &runspec.Probes{
			Readiness: &runspec.Probe{HTTP: &runspec.HTTPProbe{Port: 8080, Path: "/ready", Headers: []runspec.Header{{Name: "Host", Value: "db"}}}, Period: time.Second},
			Liveness:  &runspec.Probe{GRPC: &runspec.GRPCProbe{Port: 9000}, FailureThreshold: 5},
		},
		Env: []runspec.EnvVar{
			{Name: "IP", Field: runspec.FieldTaskIP}, {Name: "PASSWORD", Secret: "/.shoal/secrets/s_password"}, {Name: "DSN", Value: "app:$(PASSWORD)@$(IP)"},
		},
		FSGroup: &runspec.FSGroup{GID: 999, OnRootMismatch: true}, Identity: "db",
		Endpoints: []api.Endpoint{
			{Name: "peers", Headless: true, PublishNotReady: true},
			{Name: "sql", Ports: []api.EndpointPort{{Name: "sql", Port: 80, TargetPort: 8080}}},
		},
		Scheduling: &schedspec.Policy{
			Ordered: true, Partition: 1, UpdateRetries: 2, Disruption: &schedspec.Budget{MaxUnavailable: "1"},
			NodeAffinity: []schedspec.NodeTerm{{Constraints: []string{"node.labels.disk in (ssd, nvme)"}, Weight: 50}},
			Affinity:     []schedspec.Affinity{{Services: []string{"s_db"}, Apart: true, Scope: "node.labels.zone"}, {Services: []string{"s_cache"}, Weight: 10}},
			Tolerations:  []schedspec.Toleration{{Key: "dedicated", Value: "db", Effect: schedspec.NoSchedule}},
		},
	}
	if diff := cmp.Diff(want, extensions{s.Run.Probes, s.Run.Env, s.Run.FSGroup, s.Run.Identity, s.Endpoints, s.Scheduling}); diff != "" {
		t.Error(diff)
	}
}

// sources describes what a container of s mounts, by target.
func sources(s stackspec.Service, mounts []runspec.VolumeMount) map[string]string {
	out := map[string]string{}
	for _, m := range mounts {
		v := s.Run.Volumes[slices.IndexFunc(s.Run.Volumes, func(v runspec.Volume) bool { return v.Name == m.Volume })]
		for _, own := range s.TaskTemplate.ContainerSpec.Mounts {
			if own.Target == v.Mount {
				out[m.Target] = own.Source
			}
		}
		if v.Scratch != nil {
			out[m.Target] = "scratch " + v.Name
		} else if v.Directory != nil {
			out[m.Target] = v.Directory.Files[0].Secret + v.Directory.Files[0].Config
		}
	}
	return out
}

func TestPreStartInheritsFromItsService(t *testing.T) {
	s, job := loadTask(t, "s_db"), loadTask(t, "s_db-pre-start-1")
	if len(s.Run.InitContainers) != 1 {
		t.Fatalf("got %d init containers", len(s.Run.InitContainers))
	}
	c := s.Run.InitContainers[0]
	if c.Spec.Image != "db:1" || c.Spec.User != "0" || !slices.Equal(c.Spec.Env, []string{"MODE=init", "ZONE=a"}) || len(c.Env) != 3 {
		t.Errorf("init container: %+v", c)
	}
	want := map[string]string{"/data": "s_data", "/work": "scratch work", "/etc/db": "/.shoal/configs/s_settings"}
	if diff := cmp.Diff(want, sources(s, c.Mounts)); diff != "" {
		t.Error(diff)
	}
	if got := job.TaskTemplate.ContainerSpec; job.Mode.ReplicatedJob == nil || got.Image != "migrate:1" || got.User != "999" {
		t.Errorf("job: %+v", got)
	}
	if !slices.Contains(s.DependsOn, api.Dependency{Service: job.Name, Condition: api.Completed}) || len(job.DependsOn) != 1 || job.DependsOn[0].Service != "s_cache" {
		t.Errorf("the service depends on %v, and the job on %v", s.DependsOn, job.DependsOn)
	}
}

func TestSharedNetworkNamespaceMakesASidecar(t *testing.T) {
	s := loadTask(t, "s_db")
	if len(s.Run.Sidecars) != 1 || s.Run.Sidecars[0].Name != "exporter" {
		t.Fatalf("got sidecars %+v", s.Run.Sidecars)
	}
	want := map[string]string{"/db": "s_data", "/run/secrets/password": "/.shoal/secrets/s_password"}
	if diff := cmp.Diff(want, sources(s, s.Run.Sidecars[0].Mounts)); diff != "" {
		t.Error(diff)
	}
	if got := s.TaskTemplate.Resources.Reservations.MemoryBytes; got != 96<<20 {
		t.Errorf("the task reserves %d bytes, want the sum of its containers", got)
	}
	if got := s.TaskTemplate.Networks[0].Aliases; !slices.Contains(got, "exporter") {
		t.Errorf("aliases %q lack the sidecar", got)
	}
	if got := loadTask(t, "s_monitor").DependsOn; len(got) != 1 || got[0].Service != "s_db" {
		t.Errorf("a dependency on the sidecar became %v", got)
	}
}

func TestMisplacedExtensionsAreReported(t *testing.T) {
	const file = `services: {a: {image: a, x-probe: {}, x-identity: stable, deploy: {x-tolerate: [gpu]}}}`
	_, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s", Dir: "/"})
	for _, want := range []string{`"x-probes"?`, "services.a.deploy.x-identity?", "services.a.deploy.placement.x-tolerate?"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("no refusal that suggests %s: %v", want, err)
		}
	}
}
