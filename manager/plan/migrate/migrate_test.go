package migrate_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/ingress"
	"shoal/core/taskstate"
	"shoal/manager/plan/migrate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func released(objects ...state.Object) *statetest.Store {
	return statetest.New(append(objects, &state.Cluster{FeatureLevel: api.OldestLevel})...)
}

func migrated(t *testing.T, v *state.View) *state.View {
	t.Helper()
	draft := state.NewDraft(v)
	if err := migrate.Apply(draft); err != nil {
		t.Fatal(err)
	}
	return draft.View()
}

func TestAnOlderClusterAcceptsNoWriteUntilItsLevelIsRaised(t *testing.T) {
	for level := 1; level < api.OldestLevel; level++ {
		db, err := state.NewAt(state.Level)
		if err != nil {
			t.Fatal(err)
		}
		cluster := state.Put(&state.Cluster{FeatureLevel: level, FeatureReadyAt: time.Unix(1, 0)})
		update := state.Stamp(db.View(), []state.Change{cluster}, 1, time.Unix(1, 0))
		if err := db.Apply(state.Entry{Version: state.EntryVersion, First: 1, Updates: [][]state.Change{update}}); err != nil {
			t.Fatal(err)
		}
		write := []state.Change{state.Put(statetest.Node("n1"))}
		if err := state.NewDraft(db.View()).Add(write); !errdefs.IsUnavailable(err) {
			t.Errorf("level %d: a write before the migration: %v", level, err)
		}
		v := migrated(t, db.View())
		if c := v.Cluster(); c.FeatureLevel != api.OldestLevel || c.FeatureVersion != "1.2.0" || !c.FeatureReadyAt.IsZero() {
			t.Errorf("level %d became %d of %q, ready at %s", level, c.FeatureLevel, c.FeatureVersion, c.FeatureReadyAt)
		}
		if err := state.NewDraft(v).Add(write); err != nil {
			t.Errorf("level %d: a write after the migration: %v", level, err)
		}
	}
}

func TestAFinalizedClusterIsNotExamined(t *testing.T) {
	v := statetest.View(&state.Cluster{FeatureLevel: state.Level}, &state.Credential{ID: "ci", Hash: "1"})
	if changes := migrate.Plan(v); len(changes) > 0 {
		t.Errorf("%d changes", len(changes))
	}
}

func TestTaskReasons(t *testing.T) {
	const oom = "task: non-zero exit (137): out of memory"
	for _, c := range []struct {
		status taskstate.Status
		want   taskstate.Reason
	}{
		{taskstate.Status{State: taskstate.New, Message: "waiting for a network address", Err: "network is full"}, taskstate.ReasonNoAddress},
		{taskstate.Status{State: taskstate.Pending, Err: "no suitable node (insufficient CPU on 1 node)"}, taskstate.ReasonNoNode},
		{taskstate.Status{State: taskstate.Pending, Err: "no suitable node (volume data is attached to node h2, which is down)"}, taskstate.ReasonVolumeAttached},
		{taskstate.Status{State: taskstate.Preparing, Err: "volume data: not mounted"}, taskstate.ReasonVolume},
		{taskstate.Status{State: taskstate.Starting, Message: "running post_start commands"}, taskstate.ReasonPostStart},
		{taskstate.Status{State: taskstate.Starting, Message: "waiting for startup probe"}, taskstate.ReasonProbe},
		{taskstate.Status{State: taskstate.Running, NotReady: "readiness probe failed: timed out after 1s"}, taskstate.ReasonProbeTimeout},
		{taskstate.Status{State: taskstate.Running, Message: "stopping the remaining containers", Err: oom}, taskstate.ReasonOOM},
		{taskstate.Status{State: taskstate.Failed, Err: "liveness probe failed: TCP port 80: connection refused"}, taskstate.ReasonProbeRefused},
		{taskstate.Status{State: taskstate.Failed, Err: "starting container failed: no such file or directory"}, taskstate.ReasonStartFailed},
		{taskstate.Status{State: taskstate.Failed, Err: oom}, taskstate.ReasonOOM},
		// A replacement quotes the error of the previous task.
		{taskstate.Status{State: taskstate.New, Err: "restart 1 in 5s: " + oom}, taskstate.NoReason},
		{taskstate.Status{State: taskstate.Pending, Err: "restart 1 in 5s: disk is attached to node h2"}, taskstate.NoReason},
		{taskstate.Status{State: taskstate.Assigned, Err: "restart 1 in 5s: " + oom}, taskstate.NoReason},
		// A reason that is set wins, even one from a later version.
		{taskstate.Status{State: taskstate.Failed, Reason: taskstate.ReasonError, Err: "post_start command 1: unhealthy"}, taskstate.ReasonError},
		{taskstate.Status{State: taskstate.Failed, Reason: 999, Err: oom}, 999},
	} {
		task := statetest.Task("t1", "web", 1, "n1")
		task.Status = c.status
		got := migrated(t, released(task).View()).Task("t1").Status
		isStopping := c.status.Message == "stopping the remaining containers"
		if got.Reason != c.want || got.Stopping != isStopping || got.Err != c.status.Err {
			t.Errorf("%+v became %+v, want the reason %d", c.status, got, c.want)
		}
	}
}

func TestManyTasksTakeSeveralEntries(t *testing.T) {
	const count = 500
	var tasks []state.Object
	for i := range count {
		task := statetest.Task(fmt.Sprint("t", i), "web", 1, "n1")
		task.Status = taskstate.Status{State: taskstate.Failed, Err: "task: non-zero exit (1)"}
		tasks = append(tasks, task)
	}
	v := released(tasks...).View()
	if first := migrate.Plan(v); len(first) >= count {
		t.Errorf("the first entry has %d changes", len(first))
	}
	for task := range migrated(t, v).Tasks() {
		if task.Status.Reason != taskstate.ReasonExited {
			t.Fatalf("task %s has the reason %d", task.ID, task.Status.Reason)
		}
	}
}

func TestVolumeReasons(t *testing.T) {
	for message, want := range map[string]state.VolumeReason{
		"its data is missing on the node":                            state.VolumeMissing,
		"the node has a different volume with this name":             state.VolumeReplaced,
		"its data was set aside after the cluster's backup was made": state.VolumeSetAside,
		"removed": "",
	} {
		v := released(&state.PersistentVolume{ID: "v1", Message: message}).View()
		if got := migrated(t, v).PersistentVolume("v1"); got.Reason != want || got.Message != message {
			t.Errorf("%q became %q with the reason %q, want %q", message, got.Message, got.Reason, want)
		}
	}
}

func TestCredentialOwners(t *testing.T) {
	rules := []access.Rule{{ID: 1, Role: access.Viewer}, {ID: 2, Role: access.Admin}}
	for author, want := range map[string]string{
		"uid 0 (root) on node h1":             "ci [] []",
		"uid 0 (root) for dev on node h1":     "dev [dev] []",
		"uid 1000 (dev) on node h1":           "dev [dev] []",
		"client dev":                          "dev [dev] []",
		"token removed (admin)":               "removed [removed] []",
		"ops@example.com via company (admin)": "ops@example.com [ops@example.com] [2]",
		"token laptop (admin)":                "ops@example.com [ops@example.com laptop] [2]",
	} {
		synctest.Test(t, func(t *testing.T) {
			store := released(
				&state.Provider{Spec: access.ProviderSpec{Name: "company"}, Rules: rules},
				&state.Credential{ID: "laptop", Hash: "1", Identity: access.Identity{Name: "laptop"}, CreatedBy: "ops@example.com via company (admin)"},
			)
			time.Sleep(time.Hour)
			store.Put(&state.Credential{ID: "ci", Hash: "2", Identity: access.Identity{Name: "ci"}, CreatedBy: author})
			origin := migrated(t, store.View()).Credential("ci").Origin
			if got := fmt.Sprint(origin.Owner+" ", origin.Ancestors, origin.Rules); got != want {
				t.Errorf("%s: got %s, want %s", author, got, want)
			}
		})
	}
}

func TestRoutesOfTheBasicTraefikModeBecomeOrdinary(t *testing.T) {
	own := ingress.Route{Host: "own.test", Port: 80}
	translated := ingress.Route{Host: "a.test", Port: 80, TLS: ingress.TLSOff, Optional: true}
	refusal := ingress.Route{Host: "b.test", Respond: 403, Optional: true}
	for mode, want := range map[ingress.TraefikMode][]ingress.Route{
		"":                  {own, translated},
		"basic":             {own, translated},
		ingress.TraefikFull: {own},
	} {
		web := &state.Service{}
		web.ID = "web"
		web.Routes = []ingress.Route{own}
		web.ActiveRoutes = []ingress.Route{own, translated, refusal}
		cluster := &state.Cluster{FeatureLevel: api.OldestLevel, Routing: ingress.Settings{TraefikLabels: true, TraefikMode: mode}}
		v := migrated(t, statetest.View(cluster, web))
		if got := v.Service("web"); !state.SameJSON(got.Routes, want) || !state.SameJSON(got.ActiveRoutes, web.ActiveRoutes) {
			t.Errorf("mode %q: routes %v, active %v", mode, got.Routes, got.ActiveRoutes)
		}
		if got := v.Cluster().Routing; !got.TraefikLabels || got.TraefikMode != ingress.TraefikFull {
			t.Errorf("mode %q: settings %+v", mode, got)
		}
	}
}
