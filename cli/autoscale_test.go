package cli

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/usage"
)

// respondWith makes the fake daemon respond to GET requests below /shoal/v1.
func respondWith(f *fakeServer, responses map[string]any) {
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		response, ok := responses[strings.TrimPrefix(path, "/shoal/v1")]
		if ok {
			write(w, response)
		}
		return ok
	}
}

func expectTable(t *testing.T, f *fakeServer, args, wantOut, wantErr string) {
	t.Helper()
	out, stderr, code := f.run(t, strings.Fields(args)...)
	squeeze := func(table string) (lines []string) {
		for line := range strings.Lines(strings.TrimSpace(table)) {
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
		return lines
	}
	if diff := cmp.Diff(squeeze(wantOut+"\n"+wantErr), squeeze(out+stderr)); diff != "" || code != 0 {
		t.Errorf("%s: code %d (-want +got):\n%s", args, code, diff)
	}
}

func TestAutoscaleTables(t *testing.T) {
	seen := autoscale.Observation{Recommended: 14, Limit: "max 10", Signals: []autoscale.Signal{
		{Source: autoscale.CPU, Value: 93, Target: 70, Unit: autoscale.UnitPercent, Proposed: 14, Starting: 1},
		{Source: autoscale.HTTP, Target: 5, Error: "timeout"},
	}}
	policy := autoscale.Policy{Min: 2, Max: 10}
	f := newCluster(t)
	respondWith(f, map[string]any{
		"/autoscalers": []autoscale.Status{
			{Service: "api", Policy: policy, Replicas: 10, Running: 9, State: autoscale.Active, Observation: seen},
			{Service: "web", Policy: policy, Replicas: 4, Running: 4, State: autoscale.Limited, Message: "needs 1.5 more CPUs"},
		},
		"/autoscalers/web":         autoscale.Status{Service: "web", State: autoscale.Paused},
		"/autoscalers/web/history": []autoscale.Decision{{At: time.Unix(0, 0), Action: autoscale.ActionScale, From: 8, To: 10, Observation: seen}},
	})
	expectTable(t, f, "autoscale ls", `SERVICE REPLICAS MIN MAX SIGNALS STATUS
		api 9/10 2 10 cpu 93%/70%, http unknown/5 active: 14 recommended (limit: max 10)
		web 4/4 2 10 - limited: needs 1.5 more CPUs`, "")
	expectTable(t, f, "autoscale history web", `TIME ACTION REPLICAS SIGNALS RECOMMENDED LIMIT MESSAGE
		1970-01-01T00:00:00Z scale 8 -> 10 cpu 93%/70% (proposes 14, 1 starting), http unknown/5 14 max 10`, "")
	expectTable(t, f, "autoscale set web max=3", "web", "service web is not being scaled (paused)")
}

func TestAutoscaleFlag(t *testing.T) {
	f := newCluster(t)
	for _, step := range []struct {
		args    string
		want    *autoscale.Policy
		labeled bool
	}{
		{"--autoscale cpu=70%,max=4", &autoscale.Policy{Min: 1, Max: 4, CPU: autoscale.Target{Percent: 70}}, false},
		{"--label-add shoal.autoscale=max=3", nil, true},
		{"--autoscale none", &autoscale.Policy{}, false},
	} {
		if _, stderr, code := f.run(t, strings.Fields("service update --detach web "+step.args)...); code != 0 {
			t.Fatalf("%s: %s", step.args, stderr)
		}
		var sent api.ServiceSpec
		for request, body := range f.bodies {
			if strings.HasSuffix(request, "/update") && json.Unmarshal(body, &sent) != nil {
				t.Fatalf("%s: sent %s", step.args, body)
			}
		}
		if _, labeled := sent.Labels[autoscale.Label]; !cmp.Equal(sent.Autoscale, step.want) || labeled != step.labeled {
			t.Errorf("%s: sent %+v with labels %v", step.args, sent.Autoscale, sent.Labels)
		}
	}
}

func TestTopTables(t *testing.T) {
	amount := func(milliCPUs, mib int64) *usage.Amount {
		return &usage.Amount{NanoCPUs: milliCPUs * 1e6, MemoryBytes: mib << 20}
	}
	f := newCluster(t)
	respondWith(f, map[string]any{
		"/usage/nodes": []usage.NodeUsage{
			{Name: "h1", Host: &usage.Host{
				CPUs: 2, NanoCPUs: 19e8, MemoryTotal: 1 << 30, MemoryAvailable: 256 << 20, Disks: []usage.Disk{{Total: 10 << 30, Free: 1 << 30}, {Total: 2, Free: 1}},
			}, Tasks: 2, Sampled: 2, Used: amount(500, 256), Reserved: *amount(1000, 512), Capacity: *amount(2000, 1024)},
			{Name: "h2", Tasks: 1, Error: "node is down", Capacity: *amount(2000, 1024)},
		},
		"/usage/services": []usage.ServiceUsage{
			{Name: "new", Observed: 150 * time.Second},
			{
				Name: "web", Reservation: *amount(1000, 64), Mean: amount(250, 32), Suggested: amount(300, 64),
				Tasks:   []usage.TaskUsage{{Name: "web.10", Node: "h2"}, {Name: "web.2", Node: "h1", Used: amount(250, 32)}},
				Missing: []usage.MissingNode{{Name: "h2", Error: "node is down"}},
			},
		},
	})
	expectTable(t, f, "node top", `NODE TASKS CPU RESERVED LIMITS CAPACITY MEMORY RESERVED LIMITS CAPACITY HOST CPU HOST MEMORY DISK
		h1 2 0.50 (25%) 1.00 (50%) 0.00 (0%) 2.00 256MiB (25%) 512MiB (50%) 0B (0%) 1GiB 1.90 (95%) 768MiB (75%) 9GiB (90%)
		h2 1 (0 sampled) unknown 0.00 (0%) 0.00 (0%) 2.00 unknown 0B (0%) 0B (0%) 1GiB unknown unknown unknown`, "no usage from h2: node is down")
	expectTable(t, f, "service top new web", `NAME NODE TASKS CPU/TASK RESERVED LIMIT MEMORY/TASK RESERVED LIMIT SUGGESTED
		new 0 - - - - - - too little data (2 of 5 min)
		web 2 (1 sampled) 0.25 (25%) 1.00 - 32MiB (50%) 64MiB - 0.30 CPUs, 64MiB
		web.2 h1 0.25 - - 32MiB - -
		web.10 h2 unknown - - unknown - -`, `no usage from h2: node is down

		To apply the suggestions, which replaces the tasks (in a stack, set deploy.resources.reservations):
		shoal service update --reserve-cpu 0.30 web`)
}
