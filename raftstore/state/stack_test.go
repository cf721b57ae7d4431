package state_test

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// goldenStack holds a stack that a failed deploy has left, with a revision that
// has every field.
func goldenStack() [][]state.Change {
	at := time.Unix(95, 0).UTC()
	secret, config := statetest.Secret("sec1", "app_db", 2), statetest.Config("con1", "app_conf", 1)
	service, _ := statetest.Service("app_web", 2, statetest.InStack("app"), statetest.Uses(secret, config))
	return [][]state.Change{{
		state.Put(&state.Stack{
			Name: "app", Revision: 2, Phase: stackspec.Failed, Message: "service app_web: its tasks keep failing", Since: at,
			Atomic: true, Fallback: 1, Deadline: at.Add(time.Minute),
		}),
		state.Put(&state.StackRevision{
			Stack: "app", Number: 2, RollbackTo: 1, Outcome: stackspec.Failed, Secrets: []string{"sec1"}, Configs: []string{"con1"},
			RegistryAuth: map[string]string{"app_web": "auth"},
			Spec: stackspec.Spec{
				Services: []stackspec.Service{{
					ServiceSpec: service.Spec, Run: &runspec.Spec{ShmSize: 1 << 20}, Rebalance: new("auto"), DependsOn: []api.Dependency{{Service: "app_db", Condition: api.Healthy, Restart: true, Optional: true}},
				}},
				Networks: []network.CreateRequest{{Name: "app_default", CreateOptions: network.CreateOptions{Driver: "overlay", Labels: map[string]string{stackspec.Label: "app"}}}},
				Secrets:  []swarm.SecretSpec{{Annotations: secret.Spec.Annotations}},
				Configs:  []swarm.ConfigSpec{{Annotations: config.Spec.Annotations}},
			},
		}),
	}}
}

func drawStack(t *rapid.T, key string) state.Object {
	return rapid.SampledFrom([]state.Object{
		&state.Stack{Name: key, Revision: 1, Phase: stackspec.Deploying},
		&state.StackRevision{Stack: key, Number: rapid.Uint64Range(1, 3).Draw(t, "number"), Secrets: []string{"a", "b"}},
	}).Draw(t, "stack")
}

func TestWhatBelongsToAStackIsFound(t *testing.T) {
	labels := map[string]string{stackspec.Label: "app"}
	web, webRev := statetest.Service("app_web", 1, statetest.InStack("app"))
	other, otherRev := statetest.Service("apple_web", 1, statetest.InStack("apple"))
	alone, aloneRev := statetest.Service("web", 1)
	net := &state.Network{}
	net.ID, net.Spec.Name, net.Spec.Labels = "n1", "app_default", labels
	old, secret, config := statetest.Secret("s1", "app_db", 1), statetest.Secret("s2", "app_db", 2), statetest.Config("c1", "conf_conf", 1)
	old.Spec.Labels, secret.Spec.Labels, config.Spec.Labels = labels, labels, map[string]string{stackspec.Label: "conf"}
	v := statetest.View(web, webRev, other, otherRev, alone, aloneRev, net, old, secret, config,
		&state.Stack{Name: "gone", Phase: stackspec.RolledBack},
		&state.StackRevision{Stack: "app", Number: 10}, &state.StackRevision{Stack: "app", Number: 2, Secrets: []string{"s1"}}, &state.StackRevision{Stack: "apple", Number: 1})
	if diff := cmp.Diff([]string{"app", "apple", "conf", "gone"}, v.StackNames()); diff != "" {
		t.Errorf("names (-want +got):\n%s", diff)
	}
	for what, c := range map[string]struct{ got, want []string }{
		"services":        {ids(v.ServicesOfStack("app")), []string{"app_web"}},
		"networks":        {ids(v.NetworksOfStack("app")), []string{"n1"}},
		"secrets":         {ids(v.SecretsOfStack("app")), []string{"s1", "s2"}},
		"configs":         {ids(v.ConfigsOfStack("app")), nil},
		"revisions":       {ids(v.StackRevisions("app")), []string{state.RevisionKey("app", 2), state.RevisionKey("app", 10)}},
		"that need s1":    {ids(v.StackRevisionsUsing("s1")), []string{state.RevisionKey("app", 2)}},
		"that need s2":    {ids(v.StackRevisionsUsing("s2")), nil},
		"of no stack":     {ids(v.ServicesOfStack("")), nil},
		"with an object":  {ids(v.Stacks()), []string{"gone"}},
		"of a like name":  {ids(v.ServicesOfStack("appl")), nil},
		"of the other":    {ids(v.ServicesOfStack("apple")), []string{"apple_web"}},
		"of a like stack": {ids(v.StackRevisions("appl")), nil},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: %v, want %v", what, c.got, c.want)
		}
	}
}
