package manager

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhichDaemonsPreventAStart(t *testing.T) {
	const stopped = 0
	for name, c := range map[string]struct {
		cluster, manager, worker int // levels
		isWorkerDown             bool
		want                     string // in the refusal
	}{
		"finalized 1.2.0":               {cluster: 5, manager: 5, worker: 5},
		"worker of 1.1.0":               {cluster: 5, manager: 5, worker: 4, want: "w1 runs shoal"},
		"worker of 1.1.0 that is down":  {cluster: 5, manager: 5, worker: 4, isWorkerDown: true},
		"1.2.0 before its finalization": {cluster: 4, manager: 5, worker: 5, want: "m2 runs shoal"},
		"manager of 0.1.0":              {cluster: 1, manager: 1, worker: 6, want: "m2 runs shoal"},
		"only the managers replaced":    {cluster: 3, manager: 6, worker: 3, want: "w1 runs shoal"},
		"all stopped":                   {cluster: 3, manager: stopped, worker: stopped},
		"all replaced":                  {cluster: 1, manager: 6, worker: 6},
	} {
		levels := map[string]int{"m2": c.manager, "w1": c.worker}
		describe := func(n *state.Node) {
			n.Description.Hostname = n.ID
			if min(c.cluster, levels[n.ID]) >= api.OldestLevel {
				n.Capabilities = assignment.Capabilities()
			}
		}
		worker := statetest.Node("w1", describe)
		if c.isWorkerDown {
			statetest.Down(worker)
		}
		v := storedView(t, &state.Cluster{FeatureLevel: c.cluster}, statetest.Node("m2", statetest.Manager, describe), worker)
		err := checkNodes(t.Context(), v, func(_ context.Context, n *state.Node) (api.Release, error) {
			if levels[n.ID] == stopped {
				return api.Release{}, errdefs.ErrUnavailable
			}
			return api.Release{Level: levels[n.ID]}, nil
		})
		isRefused := err != nil && strings.Contains(err.Error(), c.want) && strings.Contains(err.Error(), "shoal cluster finalize")
		if (err != nil) != (c.want != "") || isRefused != (c.want != "") {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// storedView skips the checks of a write, as the entries of an earlier release do.
func storedView(t *testing.T, objects ...state.Object) *state.View {
	t.Helper()
	db, err := state.NewAt(state.Level)
	if err != nil {
		t.Fatal(err)
	}
	var changes []state.Change
	for _, o := range objects {
		changes = append(changes, state.Put(o))
	}
	update := state.Stamp(db.View(), changes, 1, time.Time{})
	if err := db.Apply(state.Entry{Version: state.EntryVersion, First: 1, Updates: [][]state.Change{update}}); err != nil {
		t.Fatal(err)
	}
	return db.View()
}

// statusByHost responds with the status that a request's host names.
type statusByHost map[string]int

func (s statusByHost) RoundTrip(r *http.Request) (*http.Response, error) {
	if s[r.URL.Host] == 0 {
		return nil, io.EOF
	}
	return &http.Response{StatusCode: s[r.URL.Host], Header: http.Header{}, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func TestWhichManagersPreventTheStartOfAWorker(t *testing.T) {
	managers := statusByHost{"current": http.StatusForbidden, "older": http.StatusNotFound, "starting": http.StatusServiceUnavailable}
	for addrs, want := range map[string]struct{ isFinal, isRefused bool }{
		"current unreachable":  {isFinal: true},
		"starting unreachable": {},
		"current older":        {isRefused: true},
	} {
		isFinal, err := CheckManagers(t.Context(), strings.Fields(addrs), managers)
		if isFinal != want.isFinal || errdefs.IsFailedPrecondition(err) != want.isRefused {
			t.Errorf("%s: got %t, %v; want %+v", addrs, isFinal, err, want)
		}
	}
}
