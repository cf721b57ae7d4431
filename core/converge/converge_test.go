package converge

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

func TestGlobalServiceWaitsForItsTasksToBeCreated(t *testing.T) {
	for _, mode := range []swarm.ServiceMode{{Global: &swarm.GlobalService{}}, {GlobalJob: &swarm.GlobalJob{}}} {
		s := Service{Spec: &swarm.ServiceSpec{Mode: mode, UpdateConfig: &swarm.UpdateConfig{Monitor: time.Millisecond}}, UpdatedAt: time.Unix(1, 0)}
		for age, want := range map[time.Duration]bool{time.Second: false, DefaultMonitor: true} {
			if got := Evaluate(s, slices.Values([]*Task{}), s.UpdatedAt.Add(age)).Converged; got != want {
				t.Errorf("%+v without tasks after %s: converged is %t", mode, age, got)
			}
		}
	}
}
