package explain

import (
	"strings"
	"testing"
	"time"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhyShowsInitContainersAndSidecars(t *testing.T) {
	for cause, status := range map[string]taskstate.Status{
		"init container setup has not finished":   {State: taskstate.Starting, Container: "setup"},
		"init container setup: non-zero exit (3)": {State: taskstate.Failed, Container: "setup", ExitCode: 3, Err: "init container setup: non-zero exit (3)"},
		"waits for sidecar proxy: starting":       {State: taskstate.Starting, Container: "proxy", Message: "sidecar proxy: starting"},
	} {
		web, revision := statetest.Service("web", 1)
		revision.Run = &runspec.Spec{InitContainers: []runspec.Container{{Name: "setup"}}, Sidecars: []runspec.Container{{Name: "proxy"}}}
		v := statetest.View(web, revision, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1", func(t *state.Task) { t.Status = status }))
		why, err := Explainer{}.Why(t.Context(), v, "web", time.Now())
		if err != nil || !strings.Contains(why.Cause, cause) || !strings.Contains(why.Fix, "--container "+status.Container) {
			t.Errorf("%+v, error %v; want %q", why, err, cause)
		}
	}
}
