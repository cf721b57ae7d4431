package quota

import (
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/quotaspec"
	"shoal/api/stackspec"
	"shoal/api/usage"
)

func TestAboveDefaultLimit(t *testing.T) {
	const limit = 64 << 20
	q := quotaspec.Spec{Stacks: []string{"shop"}}
	q.Defaults.LimitMemory = limit
	for name, test := range map[string]struct {
		stack     string
		used      int64
		resources *swarm.ResourceRequirements
		warnings  int
	}{
		"above":              {"shop", limit + 1, nil, 1},
		"at the limit":       {"shop", limit, nil, 0},
		"another stack":      {"blog", limit + 1, nil, 0},
		"own limit":          {"shop", limit + 1, &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: 2 * limit}}, 0},
		"larger reservation": {"shop", limit + 1, &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: 2 * limit}}, 0},
	} {
		service := swarm.Service{ID: "web"}
		service.Spec.Labels = map[string]string{stackspec.Label: test.stack}
		service.Spec.TaskTemplate.Resources = test.resources
		sampled := usage.ServiceUsage{ID: "web", Tasks: []usage.TaskUsage{{Used: &usage.Amount{MemoryBytes: test.used}}, {}}}
		if got := aboveDefaultLimit(q, []swarm.Service{service}, []usage.ServiceUsage{sampled}); len(got) != test.warnings {
			t.Errorf("%s: got %q, want %d warnings", name, got, test.warnings)
		}
	}
}
