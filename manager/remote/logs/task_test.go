package logs

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestLogsOfInitContainersAndSidecars(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	revision.Run = &runspec.Spec{InitContainers: []runspec.Container{{Name: "setup"}}, Sidecars: []runspec.Container{{Name: "proxy"}}}
	task := statetest.Task("t1", "web", 1, "n1", withContainer, statetest.Observed(taskstate.Failed))
	task.Status.Container = "setup"
	store := statetest.New(service, revision, statetest.Node("n1"), task)
	_, n := world()
	for container, text := range map[string]string{"web.1.t1-setup": "a", "c-t1": "b", "web.1.t1-proxy": "c"} {
		n.set(container, fixed(line(stdcopy.Stdout, 1, "-", text)))
	}
	for options, want := range map[string][]string{"": {"a", "b", "c"}, "follow=1": {"a", "b", "c"}, "container=main": {"b"}, "container=proxy": {"c"}} {
		if out, _, err := demux(t, get(server(store, n), "/tasks/t1/logs?stdout=1&"+options).Body); !slices.Equal(out, want) || err != nil {
			t.Errorf("%s: %q, %v", options, out, err)
		}
	}
	if w := get(server(store, n), "/services/web/logs?stdout=1&container=x"); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "main, setup, proxy") {
		t.Errorf("unknown container: %d %s", w.Code, w.Body)
	}
	if lines, err := New(Config{Store: store, Open: n.open}).Tail(t.Context(), task, 5); !slices.Equal(lines, []string{"a\n"}) || err != nil {
		t.Errorf("tail of the failed init container: %q, %v", lines, err)
	}
	if place, err := query.Locate(store.View(), "web.1.t1-proxy"); place.ID != "web.1.t1-proxy" || place.NodeID != "n1" || err != nil {
		t.Errorf("place of the sidecar: %+v, %v", place, err)
	}
}

func TestFollowMovesOnFromAnInitContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, revision := statetest.Service("web", 1)
		revision.Run = &runspec.Spec{InitContainers: []runspec.Container{{Name: "setup"}}}
		task := statetest.Task("t1", "web", 1, "n1", withContainer, statetest.Observed(taskstate.Starting))
		task.Status.Container = "setup"
		store := statetest.New(service, revision, statetest.Node("n1"), task)
		_, n := world()
		r, w := io.Pipe()
		n.set("web.1.t1-setup", live(r))
		f := follow(server(store, n), "/services/web/logs?stdout=1&follow=1&tail=0")
		_, _ = w.Write(line(stdcopy.Stdout, 1, "-", "one"))
		n.set("web.1.t1-setup", fixed())
		w.Close()
		r, w = io.Pipe()
		n.set("c-t1", live(r))
		store.Put(statetest.Task("t1", "web", 1, "n1", withContainer))
		_, _ = w.Write(line(stdcopy.Stdout, 2, "-", "two"))
		got, last := f.text(), n.asked[len(n.asked)-1]
		if !strings.Contains(got, "one\n") || !strings.Contains(got, "two\n") || !strings.Contains(last, "tail=all") {
			t.Errorf("got %q after asking for %q", got, n.asked)
		}
		f.cancel()
		synctest.Wait()
	})
}

func TestInitContainersMayFollowASidecar(t *testing.T) {
	all := []query.Container{{Name: "setup", Init: true}, {}, {Name: "proxy"}}
	for mainPID, want := range map[int]int{0: 0, 42: len(all)} {
		task := &state.Task{Status: taskstate.Status{State: taskstate.Starting, Container: "proxy", PID: mainPID}}
		if got := initializing(task, all); got != want {
			t.Errorf("PID %d: got %d, want %d", mainPID, got, want)
		}
	}
}
