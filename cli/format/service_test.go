package format

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
)

func TestAScheduledJobDoesNotLookIncomplete(t *testing.T) {
	job := func(name string, policy *jobspec.Policy, running uint64) (s api.Service) {
		s.Service.Spec.Name = name
		s.Service.Spec.Mode.ReplicatedJob = &swarm.ReplicatedJob{TotalCompletions: new(uint64(1))}
		s.Spec.ServiceSpec = s.Service.Spec
		s.Spec.Job = policy
		s.ServiceStatus = &swarm.ServiceStatus{RunningTasks: running, DesiredTasks: running}
		return s
	}
	daily := &jobspec.Policy{Cron: []string{"@daily"}}
	rows := ExtendedServiceRows([]api.Service{job("a", daily, 0), job("b", daily, 1), job("c", nil, 0)}, true)
	for template, want := range map[string]string{
		"":              "REPLICAS IMAGE PORTS a replicated job 0/0 (scheduled) b replicated job 1/1 (0/1 completed) c replicated job 0/0 (0/1 completed)",
		"{{.Replicas}}": "0/0 (0/1 completed) 1/1 (0/1 completed) 0/0 (0/1 completed)",
		"json":          `"Name":"c","Ports":"","Replicas":"0/0 (0/1 completed)"}`,
	} {
		var out strings.Builder
		err := Write(&out, Services(), template, false, rows)
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.HasSuffix(got, want) {
			t.Errorf("%q: got %q, %v", template, got, err)
		}
	}
}
