package dispatcher

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"shoal/api/rollout"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// restoredStore has the service web, whose tasks old1 and old2 ran on n1 and n2 at the backup.
func restoredStore() *statetest.Store {
	awaited := func(n *state.Node) { n.AwaitsTasks = true }
	secret := statetest.Secret("s1", "password", 1)
	service, revision := statetest.Service("web", 2, statetest.Uses(secret))
	network := &state.Network{}
	network.ID = "net"
	store := statetest.New(
		&state.Cluster{FeatureLevel: state.Level}, statetest.Node("n1", awaited), statetest.Node("n2", awaited), secret, service, revision, network,
		&state.PersistentVolume{ID: "v1", Name: "data", Phase: volumespec.Ready, Location: volumespec.Location{ID: "l1", NodeID: "n1"}},
	)
	for slot := 1; slot <= 2; slot++ {
		store.Put(statetest.Task(fmt.Sprint("old", slot), "web", slot, fmt.Sprint("n", slot), statetest.Observed(taskstate.Running), func(t *state.Task) {
			t.Networks = []state.TaskNetwork{{NetworkID: "net", Addrs: address(slot)}}
		}))
	}
	cluster := *store.View().Cluster()
	cluster.RestoredAt = store.View().Task("old2").CreatedAt.Add(time.Nanosecond)
	store.Put(&cluster)
	return store
}

func address(host int) []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix(fmt.Sprintf("10.0.0.%d/24", host))}
}

func newerTask() assignment.HeldTask {
	return assignment.HeldTask{
		SpecSum: "of a later revision",
		ID:      "new", ServiceID: "web", Revision: 7, Slot: 1, Desired: taskstate.Running, Status: taskstate.Status{State: taskstate.Running},
		Networks: []assignment.TaskNetwork{{NetworkID: "net", Addrs: address(9)}, {NetworkID: "created later"}},
	}
}

func TestWhichTasksAreAdopted(t *testing.T) {
	type edit = func(*statetest.Store, *assignment.HeldTask)
	mounting := func(volumeID, locationID string) edit {
		return func(_ *statetest.Store, h *assignment.HeldTask) {
			h.Volumes = []assignment.Volume{{Location: volumespec.Location{ID: locationID}, Label: &volumerpc.Label{VolumeID: volumeID}}}
		}
	}
	const adopted, dropped = "old1:shutdown new:outdated", "old1:shutdown"
	for name, c := range map[string]struct {
		edit edit
		want string
	}{
		"of a later spec": {func(*statetest.Store, *assignment.HeldTask) {}, adopted},
		"of the restored spec": {func(s *statetest.Store, h *assignment.HeldTask) {
			h.SpecSum = new(specOf(s.View().Revision("web", 1), false)).Sum()
		}, "old1:shutdown new:running"},
		"in the backup":        {func(_ *statetest.Store, h *assignment.HeldTask) { h.ID = "old1" }, ""},
		"of another node":      {func(_ *statetest.Store, h *assignment.HeldTask) { h.ID = "old2" }, dropped},
		"of a newer service":   {func(_ *statetest.Store, h *assignment.HeldTask) { h.ServiceID = "late" }, dropped},
		"still starting":       {func(_ *statetest.Store, h *assignment.HeldTask) { h.Status.State = taskstate.Starting }, dropped},
		"without traffic":      {func(_ *statetest.Store, h *assignment.HeldTask) { h.Inactive = true }, dropped},
		"without a slot":       {func(_ *statetest.Store, h *assignment.HeldTask) { h.Slot = 0 }, dropped},
		"on the same volume":   {mounting("v1", "l1"), adopted + "+v1"},
		"on a newer volume":    {mounting("v2", "l2"), adopted},
		"on a replaced volume": {mounting("v1", "l2"), dropped},
		"with a reused address": {
			func(_ *statetest.Store, h *assignment.HeldTask) { h.Networks[0].Addrs = address(2) }, "old1:shutdown old2:shutdown new:outdated",
		},
		"with an address in use": {func(s *statetest.Store, h *assignment.HeldTask) {
			h.Networks[0].Addrs = address(2)
			s.Put(statetest.Node("n2"))
		}, dropped},
		"its slot was filled meanwhile": {func(s *statetest.Store, _ *assignment.HeldTask) { s.Put(statetest.Task("next", "web", 1, "n2")) }, dropped},
		"its node has reported before":  {func(s *statetest.Store, _ *assignment.HeldTask) { s.Put(statetest.Node("n1")) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			store, task := restoredStore(), newerTask()
			c.edit(store, &task)
			changes, _, err := planAdoptions(store.View(), []Opened{{NodeID: "n1", Held: &assignment.Held{Tasks: []assignment.HeldTask{task}}}}, time.Now())
			var got []string
			for _, change := range changes {
				task := change.Object().(*state.Task)
				text := task.ID + ":" + task.Status.State.String()
				if task.Outdated {
					text = task.ID + ":outdated"
				}
				for _, v := range task.Volumes {
					text += "+" + v.VolumeID
				}
				got = append(got, text)
			}
			if err != nil || strings.Join(got, " ") != c.want {
				t.Errorf("got %q, %v, want %q", got, err, c.want)
			}
		})
	}
}

// The backup has a canary in slot 1 on n1. The test checks who has the traffic of that slot once n1 has reported.
func TestAdoptionKeepsTheTrafficOfACanary(t *testing.T) {
	for name, c := range map[string]struct {
		held     map[string]uint64 // revisions by task; 3 is not in the backup
		inactive string
		want     string
	}{
		"nothing has changed":        {map[string]uint64{"old1": 1, "canary": 2}, "canary", "old1"},
		"the canary has restarted":   {map[string]uint64{"old1": 1, "new": 2}, "new", "old1"},
		"the old task has restarted": {map[string]uint64{"new": 1, "canary": 2}, "canary", "new"},
		"the old task has moved":     {map[string]uint64{"canary": 2}, "canary", ""},
		"it was promoted":            {map[string]uint64{"canary": 2}, "", "canary:outdated"},
		"and has restarted":          {map[string]uint64{"new": 2}, "", "new:outdated"},
		"a later version runs":       {map[string]uint64{"new": 3, "canary": 2}, "canary", "new:outdated"},
		"a later canary runs":        {map[string]uint64{"old1": 1, "new": 3}, "new", "old1"},
	} {
		store := restoredStore()
		s, second := *store.View().Service("web"), *store.View().Revision("web", 1)
		s.Revision = 2
		s.PreviousRevision = 1
		s.Rollout = &rollout.Status{Phase: rollout.Waiting, Revision: 2}
		second.Number = 2
		second.Spec.TaskTemplate.ForceUpdate++
		store.Put(&s, &second, statetest.Task("canary", "web", 1, "n1", statetest.Observed(taskstate.Running), func(t *state.Task) { t.Revision = 2 }))
		cluster := *store.View().Cluster()
		cluster.RestoredAt = store.View().Task("canary").CreatedAt.Add(time.Nanosecond)
		store.Put(&cluster)
		var held assignment.Held
		for id, number := range c.held {
			task := newerTask()
			task.ID = id
			task.Inactive = id == c.inactive
			if r := store.View().Revision("web", number); r != nil {
				task.SpecSum = new(specOf(r, false)).Sum()
			}
			held.Tasks = append(held.Tasks, task)
		}
		changes, _, err := planAdoptions(store.View(), []Opened{{NodeID: "n1", Held: &held}}, time.Now())
		var got []string
		for task := range apply(t, store, changes).TasksOfSlot("web", 1) {
			switch {
			case task.Status.State != taskstate.Running || s.RoleOf(task) != rollout.Active:
			case task.Outdated:
				got = append(got, task.ID+":outdated")
			default:
				got = append(got, task.ID)
			}
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func TestAnOutdatedTaskGetsNeitherSpecNorSecrets(t *testing.T) {
	store := restoredStore()
	changes, _, err := planAdoptions(store.View(), []Opened{{NodeID: "n1", Held: &assignment.Held{Tasks: []assignment.HeldTask{newerTask()}}}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	v := apply(t, store, changes)
	var line assignment.Down
	delta{"new": v.Task("new")}.write(v, &line, map[specKey]bool{}, nil)
	newShelf(nil).write(v, "n1", &line, nil, true)
	if len(line.Tasks) != 1 || line.Tasks[0].Revision != 0 || len(line.Specs)+len(line.Values) > 0 {
		t.Errorf("the node gets %+v", line)
	}
}

func TestOnlyASessionOfThisEraEndsTheWaitForTasks(t *testing.T) {
	store := restoredStore()
	v := apply(t, store, planNodes(store.View(), []Opened{{NodeID: "n1"}, {NodeID: "n2", OfEarlierEra: true}}, nil, nil, epoch))
	if awaitsTasks(v, "n1") || !awaitsTasks(v, "n2") {
		t.Errorf("n1 is awaited: %t, n2: %t", awaitsTasks(v, "n1"), awaitsTasks(v, "n2"))
	}
}

func TestSharedStorageFollowsAnAdoptedTask(t *testing.T) {
	for name, c := range map[string]struct {
		driver      volumespec.Driver
		mount       assignment.Volume
		isConfirmed bool // n2 has reported that it still runs its task
		want        string
	}{
		"a disk":            {driver: volumespec.CSI, want: "n1 new"},
		"a shared class":    {driver: volumespec.Shared, want: "n1 new"},
		"a local volume":    {driver: volumespec.Directory, want: "n2 old2"},
		"a reader":          {driver: volumespec.Shared, mount: assignment.Volume{ReadOnly: true}, want: "n2 old2"},
		"with failover":     {driver: volumespec.CSI, mount: assignment.Volume{Leased: true}, want: "n2 old2"},
		"with another user": {driver: volumespec.CSI, isConfirmed: true, want: "n2 old2"},
	} {
		store, task := restoredStore(), newerTask()
		p, old := *store.View().PersistentVolume("v1"), *store.View().Task("old2")
		p.Location.Driver = c.driver
		p.Location.NodeID = "n2"
		old.Volumes = []state.TaskVolume{{VolumeID: "v1", LocationID: "l1"}}
		store.Put(&p, &old)
		if c.isConfirmed {
			store.Put(statetest.Node("n2"))
		}
		c.mount.Location.ID = "l1"
		c.mount.Label = &volumerpc.Label{VolumeID: "v1"}
		task.Volumes = []assignment.Volume{c.mount}
		changes, _, err := planAdoptions(store.View(), []Opened{{NodeID: "n1", Held: &assignment.Held{Tasks: []assignment.HeldTask{task}}}}, time.Now())
		v := apply(t, store, changes)
		got := []string{v.PersistentVolume("v1").Location.NodeID}
		for user := range v.TasksOfVolume("v1") {
			got = append(got, user.ID)
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: the volume's node and tasks are %q, %v, want %q", name, got, err, c.want)
		}
	}
}
