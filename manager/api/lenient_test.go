package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/manager/plan/validate"
)

func TestPartialClusterUpdateKeepsWhatItOmits(t *testing.T) {
	c := clusterObject()
	c.Spec.EncryptionConfig.AutoLockManagers, c.UnlockKey = true, []byte("key")
	c.Spec.CAConfig.ForceRotate, c.Spec.Labels = 6, map[string]string{"site": "a"}
	h := newHarness(t, c)
	update := func(body string) {
		t.Helper()
		if status, text := h.call("POST", fmt.Sprint("/swarm/update?version=", h.store.View().Cluster().Version.Index), body); status != http.StatusOK {
			t.Fatalf("%s: %d %s", body, status, text)
		}
	}
	want := c.Spec
	want.Raft.SnapshotInterval, want.Raft.ElectionTick, want.Dispatcher.HeartbeatPeriod = 5000, 20, 10*time.Second
	for _, body := range []string{
		`{"Raft":{"SnapshotInterval":5000,"ElectionTick":20},"Dispatcher":{"HeartbeatPeriod":10000000000}}`,
		`{}`, `{"EncryptionConfig":{},"CAConfig":{},"Labels":null}`, `{"EncryptionConfig":null}`,
	} {
		update(body)
		got := h.store.View().Cluster()
		if diff := cmp.Diff(want, got.Spec); diff != "" || string(got.UnlockKey) != "key" {
			t.Fatalf("after %s, the unlock key is %q, and the spec (-want +got):\n%s", body, got.UnlockKey, diff)
		}
	}
	update(`{"EncryptionConfig":{"AutoLockManagers":false},"Labels":{}}`)
	if got := h.store.View().Cluster(); got.UnlockKey != nil || len(got.Spec.Labels) != 0 {
		t.Errorf("explicit values were not applied: %+v", got.Spec)
	}
	warnings := strings.Join(validate.SwarmWarnings(c.Spec, want), "\n")
	if strings.Count(warnings, "has no effect") != 2 || len(validate.SwarmWarnings(want, swarm.Spec{})) != 0 {
		t.Errorf("warnings:\n%s", warnings)
	}
}

func TestServiceThatSwarmAccepts(t *testing.T) {
	h := newHarness(t, clusterObject())
	status, text := h.call("POST", "/services/create", `{"Name":"web","TaskTemplate":{
		"ContainerSpec":{"Image":"web:1","Env":["","A=1"],"Mounts":[{"Source":"/a","Target":"/a"},{"Type":"Volume","Source":"data","Target":"/b"}]},
		"LogDriver":{"Options":{"max-size":"2m"}},
		"Networks":[{"Target":"bridge","DriverOpts":{"a":"b"}}],
		"Placement":{"Preferences":[{"Spread":{"SpreadDescriptor":"node.id"}},{"Spread":{"SpreadDescriptor":"node.labels.zone"}}]}},
		"EndpointSpec":{"Ports":[{"Protocol":"TCP","PublishMode":"Host","TargetPort":80}]}}`, "X-Registry-Auth: null")
	if status != http.StatusCreated {
		t.Fatalf("%d %s", status, text)
	}
	warnings := strings.Join(decode[swarm.ServiceCreateResponse](h, text).Warnings, "\n")
	if !strings.Contains(warnings, `spread="node.id" has no effect`) || !strings.Contains(warnings, "DriverOpts has no effect") || strings.Contains(warnings, "zone") {
		t.Errorf("warnings:\n%s", warnings)
	}
	s := h.service("web")
	c, port := s.Spec.TaskTemplate.ContainerSpec, s.Spec.EndpointSpec.Ports[0]
	got := fmt.Sprintln(c.Env, c.Mounts[0].Type, c.Mounts[1].Type, port.Protocol, port.PublishMode, s.Spec.TaskTemplate.LogDriver.Options, s.RegistryAuth == "")
	if want := "[A=1] bind volume tcp host map[max-size:2m] true\n"; got != want {
		t.Errorf("stored %s, want %s", got, want)
	}
}

func TestSettingsWithoutEffectFromCurl(t *testing.T) {
	h := newHarness(t, clusterObject())
	const form = "Content-Type: application/x-www-form-urlencoded"
	const body = `{"Name":"web","TaskTemplate":{"Resources":{"Limits":{"Pids":-2}},
		"ContainerSpec":{"Image":"web:1","Hosts":["1.2.3.4"],"DNSConfig":{"Search":[""]},"Mounts":[{"Source":"/a","Target":"/a","Consistency":"maybe"}]}}}`
	if status, text := h.call("POST", "/services/create", body, form, "Origin: http://example.com"); status != http.StatusBadRequest {
		t.Errorf("from a browser: %d %s", status, text)
	}
	if status, text := h.call("POST", "/services/create", body, form); status != http.StatusCreated || !strings.Contains(text, "Hosts[0]") {
		t.Errorf("%d %s", status, text)
	}
	old, spec := h.store.View().Cluster().Spec, swarm.Spec{TaskDefaults: swarm.TaskDefaults{LogDriver: &swarm.Driver{Name: "syslog"}}}
	if _, err := validate.MergeSwarmSpec(old, spec); err != nil || len(validate.SwarmWarnings(old, spec)) != 1 {
		t.Errorf("a default log driver: %v, %q", err, validate.SwarmWarnings(old, spec))
	}
}
