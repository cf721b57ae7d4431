package migrate_test

import (
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

func TestOnlyAPauseThatNobodyChoseIsRemoved(t *testing.T) {
	deployed := &state.StackRevision{Stack: "shop", Number: 1}
	objects := []state.Object{&state.Stack{Name: "shop", Revision: 1}, deployed}
	for _, name := range []string{"chosen", "default"} {
		s := &state.Service{Revision: 1, DefaultFailureAction: name == "default"}
		s.ID = name
		s.Spec.Annotations = swarm.Annotations{Name: name, Labels: map[string]string{stackspec.Label: "shop"}}
		s.Spec.UpdateConfig = &swarm.UpdateConfig{FailureAction: swarm.UpdateFailureActionPause}
		deployed.Spec.Services = append(deployed.Spec.Services, stackspec.Service{ServiceSpec: s.Spec})
		objects = append(objects, s, &state.Revision{ServiceID: name, Number: 1, Spec: s.Spec})
	}
	v := migrated(t, released(objects...).View())
	for _, inStack := range v.StackRevision("shop", 1).Spec.Services {
		want := ""
		if inStack.Name == "chosen" {
			want = swarm.UpdateFailureActionPause
		}
		for _, spec := range []swarm.ServiceSpec{inStack.ServiceSpec, v.Service(inStack.Name).Spec, v.Revision(inStack.Name, 1).Spec} {
			if got := spec.UpdateConfig.FailureAction; got != want {
				t.Errorf("%s: got %q, want %q", inStack.Name, got, want)
			}
		}
	}
}
