package state_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"weak"

	"shoal/api/appspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// largeRequest takes so many MiB.
func largeRequest(mib int) *state.Request {
	return &state.Request{ID: "r", Body: make([]byte, mib<<20)}
}

func TestEventsAreBoundedByBytes(t *testing.T) {
	store := statetest.New()
	first := largeRequest(1)
	body := weak.Make(&first.Body[0])
	store.Put(first)
	early := store.View().Oldest()
	for range 40 {
		store.Put(largeRequest(1))
	}
	v := store.View()
	if _, ok := v.Since(early); ok {
		t.Error("40 MiB of replaced objects are all kept")
	}
	events, from := v.KeptEvents()
	if len(events) != 15 || from != v.Index()-15 || from != v.Oldest() {
		t.Errorf("%d events are kept after index %d of %d, want the last 15", len(events), from, v.Index())
	}
	runtime.GC()
	if body.Value() != nil {
		t.Error("the object of a dropped event is still reachable")
	}
	runtime.KeepAlive(store)
}

func TestNewestUpdateIsKeptWhateverItsSize(t *testing.T) {
	store := statetest.New(largeRequest(20))
	before := store.View()
	store.Apply(state.Delete(state.KindRequest, "r"))
	if events, ok := store.View().Since(before.Index()); !ok || len(events) != 1 {
		t.Errorf("got %d events, complete: %v", len(events), ok)
	}
	store.Put(statetest.Node("n1"))
	if events, from := before.KeptEvents(); len(events) != 0 || from != before.Index() {
		t.Errorf("a view that the log has passed has %d events after index %d", len(events), from)
	}
}

func TestEveryTaskOfALargeClusterCanChangeWithoutAResync(t *testing.T) {
	const tasks, perUpdate = 40_000, 2000 // several times the budget of an empty cluster
	store := statetest.New()
	putAll := func(observed taskstate.State) {
		for first := 0; first < tasks; first += perUpdate {
			var batch []state.Object
			for i := first; i < first+perUpdate; i++ {
				batch = append(batch, statetest.Task(fmt.Sprint("t", i), "web", i, "n1", statetest.Observed(observed)))
			}
			store.Put(batch...)
		}
	}
	putAll(taskstate.Starting)
	before := store.View().Index()
	putAll(taskstate.Running)
	if events, ok := store.View().Since(before); !ok || len(events) != tasks {
		t.Errorf("got %d events, complete: %v", len(events), ok)
	}
}

func TestEventsKeepNoDataOfDeletedSecrets(t *testing.T) {
	secret, config := statetest.Secret("s1", "password", 1), statetest.Config("c1", "settings", 1)
	secret.Spec.Data = []byte(strings.Repeat("s", 100))
	config.Spec.Data = []byte(strings.Repeat("c", 100))
	data := []weak.Pointer[byte]{weak.Make(&secret.Spec.Data[0]), weak.Make(&config.Spec.Data[0])}
	content := &state.ReleaseContent{Release: "app", Number: 1, Content: appspec.Content{Manifest: "password: x"}}
	store := statetest.New(secret, config, content)
	store.Put(secret, config)
	if v := store.View(); len(v.Secret("s1").Spec.Data) == 0 || len(v.Config("c1").Spec.Data) == 0 {
		t.Fatal("the state has lost data")
	}
	store.Apply(state.Delete(state.KindSecret, "s1"), state.Delete(state.KindConfig, "c1"), state.Delete(content.Kind(), content.Key()))

	runtime.GC()
	if data[0].Value() != nil || data[1].Value() != nil {
		t.Error("deleted data is still reachable")
	}
	events, _ := store.View().KeptEvents()
	if len(events) != 8 {
		t.Fatalf("got %d events, want 8", len(events))
	}
	for _, e := range events {
		if s, ok := e.Object().(*state.Secret); ok && s.Spec.Name != "password" {
			t.Errorf("event %d has lost the secret's name", e.Index)
		}
		if c, ok := e.Object().(*state.ReleaseContent); ok && (c.Content.Manifest != "" || c.Key() != content.Key()) {
			t.Errorf("event %d has the release content %+v", e.Index, c)
		}
	}
}
