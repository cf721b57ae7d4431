package image

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

var testID = "sha256:" + strings.Repeat("a", 64)

// world has a service whose image was built: task t1 on n1 is to run it, n2 runs
// it, n3 is down, m1 manages, n4 and n5 have nothing to do with it.
func world() *statetest.Store {
	service, revision := statetest.Service("web", 2)
	revision.Run = &runspec.Spec{ImageID: testID}
	return statetest.New(service, revision,
		statetest.Node("m1", statetest.Manager), statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3", statetest.Down), statetest.Node("n4"), statetest.Node("n5"),
		statetest.Task("t1", "web", 1, "n1", statetest.Observed(taskstate.Preparing)),
		statetest.Task("t2", "web", 2, "n2", statetest.Observed(taskstate.Running)),
		statetest.Task("t3", "web", 3, "n5", statetest.Observed(taskstate.Running), statetest.Desired(taskstate.Shutdown)),
	)
}

func TestCandidates(t *testing.T) {
	got := candidates(world().View(), "n1", testID)
	want := asked{groups: [][]string{{"n2", "n5"}, {"m1"}, {"n4"}}, down: []string{"n3"}}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(asked{})); diff != "" {
		t.Errorf("candidates (-want +got):\n%s", diff)
	}
}

// engines are the nodes' engines.
type engines struct {
	mu     sync.Mutex
	have   map[string]string // by node: what get answers; "break": it breaks off, "refuse": it fails
	silent []string
	calls  []string
}

func (e *engines) open(_ context.Context, nodeID, path string) (io.ReadCloser, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, action, _ := strings.Cut(path, testID+"/")
	e.calls = append(e.calls, nodeID+" "+action)
	text, ok := e.have[nodeID]
	switch {
	case slices.Contains(e.silent, nodeID) || action == "get" && text == "refuse":
		return nil, errdefs.ErrUnavailable
	case !ok:
		return nil, errdefs.ErrNotFound
	case text == "break":
		return io.NopCloser(io.MultiReader(strings.NewReader("half"), broken{})), nil
	}
	return io.NopCloser(strings.NewReader(text)), nil
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errors.New("reset") }

func TestWhoHasTheImageIsFound(t *testing.T) {
	for _, c := range []struct {
		name    string
		engines *engines
		node    string // that asks
		status  int
		want    string // of the body
		gets    []string
	}{
		{"a node that runs it", &engines{have: map[string]string{"n2": "tar of n2", "m1": "tar of m1"}}, "n1", 200, "tar of n2", []string{"n2 get"}},
		{"where it was built", &engines{have: map[string]string{"m1": "tar of m1", "n4": "tar of n4"}}, "n1", 200, "tar of m1", []string{"m1 get"}},
		{"where nobody would think", &engines{have: map[string]string{"n4": "tar of n4"}}, "n1", 200, "tar of n4", []string{"n4 get"}},
		{"the first one fails", &engines{have: map[string]string{"n2": "refuse", "m1": "tar of m1"}}, "n1", 200, "tar of m1", []string{"n2 get", "m1 get"}},
		{"a node is down", &engines{}, "n1", 503, "no reachable node has the image; unreachable nodes: n3", nil},
		{"more do not answer", &engines{silent: []string{"n4"}}, "n1", 503, "unreachable nodes: n3, n4", nil},
		{"no task needs it", &engines{have: map[string]string{"n2": "tar"}}, "n4", 503, "no task on node n4 that needs image", nil},
		{"a task that is to stop does not", &engines{have: map[string]string{"n2": "tar"}}, "n5", 503, "no task on node n5 that needs image", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := httptest.NewRecorder()
				New(Config{Store: world(), Open: c.engines.open}).Serve(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), c.node, testID)
				if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
					t.Errorf("%d %q, want %d %q", w.Code, w.Body, c.status, c.want)
				}
				gets := slices.DeleteFunc(c.engines.calls, func(call string) bool { return !strings.HasSuffix(call, " get") })
				if !slices.Equal(gets, c.gets) {
					t.Errorf("read %q, want %q", gets, c.gets)
				}
			})
		})
	}
}

func TestNowhereIsFinalOnceAllHaveAnswered(t *testing.T) {
	store := world()
	store.Apply(state.Delete(state.KindNode, "n3"))
	w := httptest.NewRecorder()
	New(Config{Store: store, Open: (&engines{}).open}).Serve(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), "n1", testID)
	if w.Code != http.StatusNotFound || !strings.Contains(w.Body.String(), "no node has the image") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestImageThatIsBeingRestoredIsNotMissing(t *testing.T) {
	store := world()
	store.Apply(state.Delete(state.KindNode, "n3"), state.Put(&state.VolumeOperation{ID: "op", Type: state.OperationImageRestore}))
	_, err := New(Config{Store: store, Open: (&engines{}).open}).Source(t.Context(), "n1", testID)
	if !errdefs.IsConflict(err) {
		t.Errorf("got %v", err)
	}
}

func TestBrokenTransferDoesNotLookWhole(t *testing.T) {
	images := New(Config{Store: world(), Open: (&engines{have: map[string]string{"n2": "break"}}).open})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { images.Serve(w, r, "n1", testID) }))
	defer server.Close()
	response, err := server.Client().Get(server.URL)
	if err == nil {
		defer response.Body.Close()
		_, err = io.ReadAll(response.Body)
	}
	if err == nil {
		t.Error("half of an image arrived like a whole one")
	}
}

// A node may have heard of its task from a manager that is ahead of this one.
func TestTaskThatIsNotKnownYetIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := world()
		images := New(Config{Store: store, Open: (&engines{have: map[string]string{"n2": "tar"}}).open})
		w, done := httptest.NewRecorder(), make(chan struct{})
		go func() {
			defer close(done)
			images.Serve(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), "n4", testID)
		}()
		synctest.Wait()
		store.Put(statetest.Task("t4", "web", 4, "n4", statetest.Observed(taskstate.Assigned)))
		<-done
		if w.Code != http.StatusOK || w.Body.String() != "tar" {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	})
}
