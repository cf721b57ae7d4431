package provision

import (
	"context"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/notify"
)

func TestOnlyANewCriticalProblemStopsAnUpgrade(t *testing.T) {
	old := api.Problem{ID: "service/db", Severity: notify.Critical}
	var watch problemWatch
	for i, step := range []struct {
		problems []api.Problem
		err      error
		stops    bool
	}{
		{err: errdefs.ErrNotFound},
		{problems: []api.Problem{old}},
		{problems: []api.Problem{old, {ID: "disk/h1", Severity: notify.Warning}}},
		{problems: []api.Problem{old, {ID: "ingress/h2", Severity: notify.Critical}}, stops: true},
	} {
		watch.list = func(context.Context) ([]api.Problem, error) { return step.problems, step.err }
		if err := watch.check(t.Context()); (err != nil) != step.stops {
			t.Errorf("step %d: %v", i, err)
		}
	}
}
