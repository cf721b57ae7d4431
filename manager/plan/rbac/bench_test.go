package rbac

import (
	"encoding/json"
	"fmt"
	"io"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// BenchmarkListTasks encodes the 20,000 tasks of 1,000 services. The admin is the baseline.
func BenchmarkListTasks(b *testing.B) {
	var changes []state.Change
	for i := range 1000 {
		s, r := statetest.Service(fmt.Sprintf("s%04d", i), 20, func(s *swarm.ServiceSpec) {
			s.Labels, s.TaskTemplate.ContainerSpec.Env = annotations("", "shop").Labels, []string{"A=1", "B=2"}
		})
		changes = append(changes, state.Put(s), state.Put(r))
		for slot := range 20 {
			changes = append(changes, state.Put(statetest.Task(fmt.Sprintf("t%04d%02d", i, slot), s.ID, slot+1, "n1")))
		}
	}
	v := with(b, fixture(b), changes...)
	for name, rights := range map[string]*access.Rights{"admin": nil, "deployer": deployer(), "viewer": {Role: access.Viewer, Stacks: []string{"sh*"}}} {
		b.Run(name, func(b *testing.B) {
			for enc := json.NewEncoder(io.Discard); b.Loop(); {
				tasks, err := query.TasksFiltered(View(v, rights), query.Filter{})
				if err != nil {
					b.Fatal(err)
				}
				for task := range tasks {
					if err := enc.Encode(task); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
