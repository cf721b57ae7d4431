package image

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// The histories of these tests have the revisions 1 to 5, of which each has the image app:NUMBER.
const lastRevision = 5

func numberedSpec(number uint64) (s api.ServiceSpec) {
	s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: fmt.Sprint("app:", number)}
	return s
}

func createdAt(number uint64) swarm.Meta {
	return swarm.Meta{CreatedAt: time.Date(2026, 1, int(number), 0, 0, 0, 0, time.UTC)} //nolint:gosec // at most lastRevision
}

func serviceHistory(change func(*state.Service), more ...state.Object) []state.Object {
	s, _ := statetest.Service("web", 1)
	s.Revision = lastRevision
	s.PreviousRevision = lastRevision - 1
	change(s)
	for n := uint64(1); n <= lastRevision; n++ {
		more = append(more, &state.Revision{Meta: createdAt(n), ServiceID: s.ID, Number: n, Spec: numberedSpec(n).ServiceSpec})
	}
	return append(more, s)
}

// stackHistory has failed revisions after lastGood.
func stackHistory(lastGood uint64) []state.Object {
	objects := []state.Object{&state.Stack{Name: "shop", Revision: lastRevision}}
	for n := uint64(1); n <= lastRevision; n++ {
		r := &state.StackRevision{Meta: createdAt(n), Stack: "shop", Number: n, Outcome: stackspec.Deployed}
		r.Spec.Services = []api.ServiceSpec{numberedSpec(n)}
		if n > lastGood {
			r.Outcome = stackspec.Failed
		}
		objects = append(objects, r)
	}
	return objects
}

func releaseHistory(lastGood uint64) (objects []state.Object) {
	release := &state.Release{Name: "shop"}
	for n := uint64(1); n <= lastRevision; n++ {
		r := appspec.Revision{Number: n, Status: appspec.Superseded}
		if n == lastGood {
			r.Status = appspec.Deployed
		} else if n > lastGood {
			r.Status = appspec.Failed
		}
		release.History = append(release.History, r)
		content := appspec.Content{Hooks: []appspec.Hook{{Service: numberedSpec(n)}}}
		objects = append(objects, &state.ReleaseContent{Meta: createdAt(n), Release: "shop", Number: n, Content: content})
	}
	return append(objects, release)
}

func TestLowSpaceGivesUpOldRevisions(t *testing.T) {
	unchanged := func(*state.Service) {}
	ended := []func(*state.Task){statetest.Desired(taskstate.Shutdown), statetest.Observed(taskstate.Shutdown)}
	taskOf := func(revision uint64, options ...func(*state.Task)) state.Object {
		task := statetest.Task("t", "web", 1, "n1", options...)
		task.Revision = revision
		return task
	}
	for name, tc := range map[string]struct {
		objects []state.Object
		want    string
	}{
		"service":                  {serviceHistory(unchanged), "unused 1 2 3"},
		"rollout from an old one":  {serviceHistory(unchanged, taskOf(1)), "unused 2 3"},
		"task that still stops":    {serviceHistory(unchanged, taskOf(1, statetest.Desired(taskstate.Shutdown))), "unused 2 3"},
		"task that has ended":      {serviceHistory(unchanged, taskOf(1, ended...)), "unused 1 2 3"},
		"partition":                {serviceHistory(func(s *state.Service) { s.PartitionRevision = 2 }), "unused 1 3"},
		"last good one of a trial": {serviceHistory(func(s *state.Service) { s.Trial = &state.UpdateTrial{Revision: 5, Previous: 2} }), "unused 1 3"},
		"stack":                    {stackHistory(5), "unused 1 2 3"},
		"stack after failures":     {stackHistory(2), "unused 1 3"},
		"release":                  {releaseHistory(5), "unused 1 2 3"},
		"release after failures":   {releaseHistory(2), "unused 1 3"},
		"needed by another owner":  {serviceHistory(unchanged, stackHistory(1)...), "unused 2 3"},
	} {
		var images []assignment.Image
		for id := range strings.FieldsSeq("3 5 1 unused 4 2") {
			images = append(images, assignment.Image{ID: id, Names: []string{"app:" + id}, BuiltID: "last-copy", LowSpace: true})
		}
		if got := strings.Join(Unused(t.Context(), statetest.View(tc.objects...), "n1", images, nil), " "); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
