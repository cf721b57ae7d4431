package logs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/api/tasklog"
	"shoal/core/logsearch"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func secondOfLog(second int) time.Time { return time.Date(2026, 11, 26, 0, 0, second, 0, time.UTC) }

// searchingNode responds to a search with a line for each of its seconds.
type searchingNode struct {
	seconds []int
	gaps    []tasklog.Gap
	isLost  bool // before its end
}

type searchingNodes map[string]searchingNode

func (all searchingNodes) call(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	node, canSearch := all[r.URL.Host]
	var request tasklog.Search
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil || !canSearch {
		http.NotFound(w, r)
		return w.Result(), err
	}
	out := logsearch.NewResponse(w)
	var err error
	for _, gap := range node.gaps {
		err = errors.Join(err, out.Gap(gap))
	}
	source := &tasklog.Source{ID: "on-" + r.URL.Host}
	for _, second := range node.seconds {
		err = errors.Join(err, out.Line(tasklog.Line{Source: source, Time: secondOfLog(second), Text: fmt.Append(nil, second)}))
	}
	if !node.isLost {
		err = errors.Join(err, out.End(tasklog.End{Until: secondOfLog(slices.Max(append(node.seconds, 0)))}))
	}
	out.Close()
	return w.Result(), err
}

func read(t *testing.T, l *Logs, q tasklog.Query) (lines, gaps string) {
	t.Helper()
	w := httptest.NewRecorder()
	l.Search(w, httptest.NewRequest(http.MethodGet, tasklog.Path+"?"+q.Values().Encode(), nil))
	decoder := tasklog.NewDecoder(w.Body, func(g tasklog.Gap) { gaps += fmt.Sprintf("%s: %s\n", g.Reason, g.Describe(time.UTC)) })
	for line := range decoder.Lines() {
		lines += fmt.Sprintf("%s@%s ", line.Text, line.Source.NodeID)
	}
	if _, err := decoder.End(); err != nil {
		t.Fatalf("status %d: %v", w.Code, err)
	}
	return lines, gaps
}

func TestSearchMergesNodes(t *testing.T) {
	store, engines := world(statetest.Task("t1", "web", 1, "n3", withContainer))
	evicted := func(second int) []tasklog.Gap {
		return []tasklog.Gap{{Reason: tasklog.Evicted, Until: secondOfLog(second), Message: "has evicted"}}
	}
	searching := searchingNodes{
		"n1": {seconds: []int{2, 5}, gaps: evicted(1)}, "n2": {seconds: []int{1, 4}, gaps: evicted(0), isLost: true}, "n3": {seconds: []int{3}},
	}
	l := New(Config{Store: store, Open: engines.open, Call: searching.call})
	lines, gaps := read(t, l, tasklog.Query{Service: "web", Grep: `\d`})
	wantGaps := "evicted: the log is complete only from 2026-11-26T00:00:01Z: node n1 has evicted\n" +
		"unreadable: node n2 was lost: unexpected EOF\n"
	if lines != "1@n2 2@n1 3@n3 4@n2 5@n1 " || gaps != wantGaps {
		t.Errorf("got %s and\n%s", lines, gaps)
	}
	if lines, gaps = read(t, l, tasklog.Query{Service: "web"}); lines != "3@n3 " || gaps != "" {
		t.Errorf("of current tasks: got %s and\n%s", lines, gaps)
	}
}

// A follower that has just restarted knows neither the service nor the nodes that have its saved logs.
func TestSearchLetsTheManagerCatchUpFirst(t *testing.T) {
	store := statetest.New()
	catchUp := func(context.Context) bool {
		service, revision := statetest.Service("web", 0)
		store.Put(service, revision, statetest.Node("n1"))
		return true
	}
	l := New(Config{Store: store, Call: searchingNodes{"n1": {seconds: []int{1}}}.call, Current: catchUp})
	if lines, gaps := read(t, l, tasklog.Query{Service: "web", Grep: `\d`}); lines != "1@n1 " || gaps != "" {
		t.Errorf("got the lines %q and the gaps %q", lines, gaps)
	}
}

func TestManagerWithoutStateDoesNotReportAMissingService(t *testing.T) {
	l := New(Config{Store: statetest.New(), Current: func(context.Context) bool { return false }})
	if w := get(http.HandlerFunc(l.Search), tasklog.Path+"?service=web&grep=a"); w.Code != http.StatusServiceUnavailable {
		t.Errorf("got status %d: %s", w.Code, w.Body)
	}
}

func TestSearchNamesANodeThatWentDownInItsRange(t *testing.T) {
	store, engines := world()
	down := statetest.Node("n3")
	down.Status.State = swarm.NodeStateDown
	down.DownSince = time.Now().Add(time.Hour)
	store.Put(down)
	l := New(Config{Store: store, Open: engines.open, Call: searchingNodes{"n1": {}, "n2": {}}.call})
	for after, want := range map[time.Duration]string{-time.Minute: "unreadable: node n3 is down\n", time.Minute: ""} {
		if _, gaps := read(t, l, tasklog.Query{Service: "web", Since: down.DownSince.Add(after)}); gaps != want {
			t.Errorf("since %s after the node went down: got %q", after, gaps)
		}
	}
}

func TestAServiceWithoutALogFailsOnlyItsOwnSearch(t *testing.T) {
	store, engines := world()
	store.Put(&state.Stack{Name: "shop", Revision: 1})
	noLog := searchingNode{gaps: []tasklog.Gap{{Reason: tasklog.NoLog, Message: "service web has none"}}}
	l := New(Config{Store: store, Open: engines.open, Call: searchingNodes{"n1": noLog, "n2": noLog, "n3": {}}.call})
	for want, q := range map[tasklog.Reason]tasklog.Query{tasklog.NoLog: {Stack: "shop"}, tasklog.Unreadable: {Service: "web"}} {
		q.Grep = "."
		if _, gaps := read(t, l, q); gaps != string(want)+": service web has none\n" {
			t.Errorf("%+v: got %q", q, gaps)
		}
	}
}

func TestSearchSaysThatANodeWasRemoved(t *testing.T) {
	store, engines := world()
	store.Put(&state.Audit{ID: "1", Call: "DELETE /nodes/h9", At: secondOfLog(5).AddDate(100, 0, 0)})
	l := New(Config{Store: store, Open: engines.open, Call: searchingNodes{"n1": {}, "n2": {}, "n3": {}}.call})
	if _, gaps := read(t, l, tasklog.Query{Service: "web", Grep: "."}); !strings.Contains(gaps, "2126-11-26T00:00:05Z: node h9 was removed") {
		t.Errorf("got %q", gaps)
	}
}

func TestFollowContinuesWhereTheSearchEnded(t *testing.T) {
	for _, written := range []int{3, overlap + 10} { // between the search and the request to follow
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(secondOfLog(2)))
			store, engines := world(statetest.Task("t1", "web", 1, "n1", withContainer))
			all := [][]byte{line(stdcopy.Stdout, 1, "", "1"), line(stdcopy.Stdout, 2, "", "2")}
			all = append(all, slices.Repeat([][]byte{line(stdcopy.Stdout, 3, "", "3")}, written)...)
			all = append(all, line(stdcopy.Stdout, 4, "", "other"))
			engines.set("c-t1", func(_ context.Context, q url.Values) (io.ReadCloser, error) {
				lines := all
				if q.Get("tail") != "all" {
					lines = all[max(0, len(all)-overlap):]
				}
				return io.NopCloser(bytes.NewReader(bytes.Join(lines, nil))), nil
			})
			l := New(Config{Store: store, Open: engines.open, Call: searchingNodes{"n1": {seconds: []int{1, 2}}, "n2": {}, "n3": {}}.call})
			lines, gaps := read(t, l, tasklog.Query{Service: "web", Follow: true, Grep: `\d`, Until: secondOfLog(5)})
			if lines != "1@n1 2@n1 "+strings.Repeat("3@n1 ", written) || gaps != "" {
				t.Errorf("got %.100s (%d lines) and %s", lines, strings.Count(lines, "@"), gaps)
			}
		})
	}
}

func TestFollowWarnsOnceOfADriverWithoutALog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(secondOfLog(2)))
		store, engines := world(statetest.Task("t1", "web", 1, "n1", withContainer))
		engines.set("c-t1", func(context.Context, url.Values) (io.ReadCloser, error) { return nil, errdefs.ErrNotImplemented })
		noLog := searchingNode{gaps: []tasklog.Gap{{Reason: tasklog.NoLog, Message: "service web has none"}}}
		l := New(Config{Store: store, Open: engines.open, Call: searchingNodes{"n1": noLog}.call})
		if _, gaps := read(t, l, tasklog.Query{Service: "web", Follow: true, Until: secondOfLog(5)}); strings.Count(gaps, "\n") != 1 {
			t.Errorf("got %q", gaps)
		}
	})
}

func TestARevisionAfterARestoreLeavesOutItsUndoneNamesake(t *testing.T) {
	service, first := statetest.Service("web", 1)
	store := statetest.New(service, first)
	store.Put(&state.Cluster{FeatureLevel: state.Level})
	store.Put(&state.Cluster{FeatureLevel: state.Level, RestoredAt: store.View().Cluster().UpdatedAt})
	second := *first
	second.Meta = swarm.Meta{}
	second.Number = 2
	store.Put(&second)
	r := resolver{v: store.View()}
	if since := r.renumberedAt(r.v.Service("web"), []uint64{2}); !since.Equal(r.v.Revision("web", 2).CreatedAt) {
		t.Errorf("the lines of the new revision begin at %v", since)
	}
	if since := r.renumberedAt(r.v.Service("web"), []uint64{2, 1}); !since.IsZero() {
		t.Errorf("the lines of tasks from the backup begin at %v", since)
	}
}

func TestDeleteRefusesANameThatNoStackHas(t *testing.T) {
	store, _ := world()
	for _, name := range []string{"", strings.Repeat("x", maxStackBytes+1)} {
		w := httptest.NewRecorder()
		New(Config{Store: store}).Delete(w, httptest.NewRequest(http.MethodDelete, tasklog.Path+"?stack="+name, nil))
		if w.Code != http.StatusBadRequest {
			t.Errorf("a name of %d bytes: status %d", len(name), w.Code)
		}
	}
}

func TestWhoReadsSavedLogs(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	service.Spec.Labels = map[string]string{stackspec.Label: "shop"}
	v := statetest.New(service, revision, &state.Stack{Name: "shop", Revision: 1}).View()
	current := tasklog.Owner{Stack: "shop", StackCreatedAt: v.Stack("shop").CreatedAt}
	run := current
	run.RunOf, run.RunOfID = "web", "web"
	saved := []tasklog.Source{
		{ID: "task", ServiceID: "web", Service: "web"},
		{ID: "run", ServiceID: "r1", Service: "web-run-r1", Owner: run},
		{ID: "pruned", ServiceID: "old", Service: "old", Owner: current},
		{ID: "former-stack", ServiceID: "w0", Service: "web", Stack: "shop", StackCreatedAt: secondOfLog(0)},
		{ID: "removed-stack", ServiceID: "b1", Service: "blog", Stack: "blog", StackCreatedAt: secondOfLog(0)},
	}
	queries := []tasklog.Query{{Service: "web"}, {Service: "old"}, {Stack: "shop"}, {Stack: "blog"}, {Service: "blog"}}
	for name, c := range map[string]struct {
		rights *access.Rights
		want   string
	}{
		"admin":          {nil, "[task run former-stack] [pruned] [task run pruned former-stack] [removed-stack] [removed-stack] "},
		"deployer":       {&access.Rights{Role: access.Deployer, Stacks: []string{"shop"}}, "[task run] [pruned] [task run pruned] [] [] "},
		"viewer of all":  {&access.Rights{Role: access.Viewer}, "[task] [pruned] [task pruned] [] [] "},
		"of other stack": {&access.Rights{Role: access.Deployer, Stacks: []string{"blog"}}, "[] [] [] [] [] "},
	} {
		got := ""
		for _, q := range queries {
			q.Grep = "."
			found, _ := resolver{v: rbac.View(v, c.rights), rights: c.rights}.resolve(q) // a refusal selects nothing
			var ids []string
			for _, source := range saved {
				if (tasklog.Search{Selectors: found.removed}).Selects(&source) {
					ids = append(ids, source.ID)
				}
			}
			got += fmt.Sprint(ids) + " "
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
