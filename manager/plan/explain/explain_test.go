package explain

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// wantWhy checks the whole explanation for texts. One that starts with ! must be absent.
func wantWhy(t *testing.T, v *state.View, ref string, texts ...string) {
	t.Helper()
	why, err := Explainer{RoleWaits: func(string) string { return "" }}.Why(t.Context(), v, ref, time.Now())
	all := strings.Join(slices.Concat([]string{why.State, why.Cause}, why.Evidence, why.Fixes), "\n")
	for _, text := range texts {
		if part, absent := strings.CutPrefix(text, "!"); err != nil || strings.Contains(all, part) == absent {
			t.Errorf("why %s: want %q, got error %v and:\n%s", ref, text, err, all)
		}
	}
}

// database has the nodes n1 and n2, and a service db with one volume on each of the given nodes.
func database(nodes ...string) *statetest.Store {
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, statetest.Node("n1"), statetest.Node("n2"))
	db, revision := statetest.Service("db", 1)
	for _, node := range nodes {
		name, c := "on-"+node, db.Spec.TaskTemplate.ContainerSpec
		c.Mounts = append(c.Mounts, mount.Mount{Type: mount.TypeVolume, Source: name, Target: "/" + name})
		p := &state.PersistentVolume{ID: name, Name: name, Phase: volumespec.Ready, Slots: []string{"db.1"}}
		p.Location.ID, p.Location.NodeID, p.Location.Driver = name, node, volumespec.Docker
		store.Put(p)
	}
	store.Put(db, revision)
	return store
}

func schedule(store *statetest.Store) *state.View {
	store.Put(statetest.Task("t1", "db", 1, "", func(t *state.Task) {
		t.Status.State, t.Status.Message = taskstate.Pending, "pending task scheduling"
	}))
	store.Apply(scheduler.Preview(store.View(), time.Now())...)
	return store.View()
}

func TestWhyOffersNoMoveToANodeThatIsDown(t *testing.T) {
	for _, store := range []*statetest.Store{database("n1", "n2"), database("n2", "n1")} {
		store.Put(statetest.Node("n2", statetest.Down))
		wantWhy(t, schedule(store), "db", "!volume move", "bring node n2 back", "volume restore on-n2", "volume rebind on-n2 --empty")
	}
}

func TestWhyNamesTheRepositoryThatHasABackup(t *testing.T) {
	store := database("n2", "n1")
	store.Put(statetest.Node("n2", statetest.Down))
	add := func(repository, volume string, age time.Duration) {
		r := &state.BackupRepository{}
		r.Spec.Name = repository
		r.Spec.URL = "/mnt/" + repository
		store.Put(r, &state.KnownBackup{URL: r.Spec.URL, Backup: volumespec.Backup{ID: repository, Volume: volume, TakenAt: time.Now().Add(-age)}})
	}
	add("other", "on-n1", time.Minute)
	wantWhy(t, schedule(store), "db", "volume restore on-n2 --repo URL")
	add("newer", "on-n2", time.Hour)
	add("older", "on-n2", 2*time.Hour)
	wantWhy(t, schedule(store), "db", "volume restore on-n2 --repo newer", "!--repo URL")
}

func TestWhyOffersRestoreLostWithTheCommandsThatItNeeds(t *testing.T) {
	store := database("n1")
	p := *store.View().PersistentVolume("on-n1")
	p.Backups.Series = "s"
	p.BackupAt = time.Now()
	store.Put(&p, statetest.Node("n1", statetest.Drained))
	wantWhy(t, schedule(store), "db", "!restore-lost")
	store.Put(statetest.Node("n1", statetest.Down, func(n *state.Node) {
		n.Description.Hostname = "h3"
		n.Spec.Role = swarm.NodeRoleManager
	}))
	wantWhy(t, schedule(store), "db", "shoal node demote h3 && shoal node rm h3 && shoal volume restore-lost #")
	store.Apply(state.Delete(state.KindNode, "n1"))
	wantWhy(t, schedule(store), "db", "\nshoal volume restore-lost #")
}

func TestWhyBlamesSpaceOnlyIfAVolumeDoesNotFit(t *testing.T) {
	store := database("n1")
	store.Apply(state.Delete(state.KindPersistentVolume, "on-n1"))
	store.Put(statetest.Node("n1", statetest.Drained), statetest.Node("n2", statetest.Drained))
	wantWhy(t, schedule(store), "db", "!free space", "node activate")
}

func TestWhyRecognizesAReinstalledHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h3 := func(n *state.Node) { n.Description.Hostname = "h3" }
		store := database("old")
		store.Put(statetest.Node("old", h3, statetest.Down))
		time.Sleep(time.Hour) // virtual time
		store.Put(statetest.Node("new", h3), &state.NodeStorage{NodeID: "new"})
		wantWhy(t, schedule(store), "db", "!back online", "node new; if it has the data", "shoal node rm old", "--empty")
		wantWhy(t, store.View(), "h3", "worker, ready")

		web, revision := statetest.Service("web", 1)
		revision.Run = &runspec.Spec{Identity: "web"}
		store.Put(web, revision, statetest.Task("w1", "web", 1, "old", statetest.Desired(taskstate.Shutdown)),
			statetest.Task("w2", "web", 1, "n1", statetest.Desired(taskstate.Ready), statetest.Observed(taskstate.Ready)))
		wantWhy(t, store.View(), "web", "ordinal 0 waits", "!back online", "!node rm h3", "shoal node rm old")
	})
}

func TestWhyNamesADrainWithDataThatWaitsForABudget(t *testing.T) {
	store := database("n1")
	store.Put(statetest.Node("n1", statetest.Paused),
		statetest.Task("t1", "db", 1, "n1", func(t *state.Task) { t.Volumes = []state.TaskVolume{{VolumeID: "on-n1", LocationID: "on-n1"}} }),
		&state.VolumeOperation{ID: "move", Parts: []state.VolumePart{{VolumeID: "on-n1"}}},
		&state.VolumeOperation{ID: "drain", Drain: &state.VolumeDrain{NodeID: "n1", Moves: []string{"move"}}})
	wantWhy(t, store.View(), "n1", "!budget")
	db := *store.View().Service("db")
	db.Scheduling = &schedspec.Policy{Disruption: &schedspec.Budget{MinAvailable: "1"}}
	store.Put(&db)
	for _, ref := range []string{"db", "n1"} {
		wantWhy(t, store.View(), ref, "n1 is being drained with its data, but the disruption budget of service db", "max_unavailable=1 db")
	}
	wantWhy(t, store.View(), "n2", "!budget")
}

func TestWhyDoesNotBlameAnUpdateForALaterCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, ended := time.Now(), time.Now().Add(time.Minute)
		failed := func(id string, revision uint64) *state.Task {
			return statetest.Task(id, "web", 1, "n1", func(t *state.Task) {
				t.Revision, t.Desired, t.Status = revision, taskstate.Shutdown, taskstate.Status{State: taskstate.Failed, At: time.Now()}
			})
		}
		web, revision := statetest.Service("web", 1)
		web.Revision, web.UpdateStatus = 3, &swarm.UpdateStatus{State: swarm.UpdateStateRollbackCompleted, StartedAt: &began, CompletedAt: &ended}
		store := statetest.New(web, revision, statetest.Node("n1"), statetest.Task("good", "web", 1, "n1"), failed("bad", 2), failed("restored", 3))
		time.Sleep(time.Hour) // virtual time
		store.Put(failed("later", 1))
		wantWhy(t, store.View(), "web", "the last update failed: task web.1.bad", "the update was rolled back")
		store.Apply(state.Delete(state.KindTask, "bad"))
		wantWhy(t, store.View(), "web", "!the last update failed")
	})
}

func TestWhyFollowsTheReasonAndNotTheText(t *testing.T) {
	for want, status := range map[string]taskstate.Status{
		"ran out of memory":         {State: taskstate.Failed, Reason: taskstate.ReasonOOM, Err: "other words"},
		"raise the probe's timeout": {State: taskstate.Starting, Reason: taskstate.ReasonProbeTimeout},
		"cannot be scheduled":       {State: taskstate.Pending, Reason: taskstate.ReasonNoNode},
		"network allocation failed": {State: taskstate.New, Reason: taskstate.ReasonNoAddress},
		"!health check":             {State: taskstate.Failed, Reason: taskstate.ReasonError, Err: "post_start command 1: unhealthy"},
	} {
		store := database()
		store.Put(statetest.Task("t1", "db", 1, "n1", func(t *state.Task) { t.Status = status }))
		wantWhy(t, store.View(), "db", want)
	}
}
