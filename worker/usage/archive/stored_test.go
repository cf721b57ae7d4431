package archive

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/usage"
	"shoal/integration/stored"
)

// onWorkerOfReleases opens the archive of each fixture's worker, which has served all requests, when the release has just stopped.
func onWorkerOfReleases(t *testing.T, test func(*testing.T, stored.Fixture, *Archive, usage.Selection)) {
	stored.Each(t, stored.LevelHistory, func(t *testing.T, f stored.Fixture) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(f.StoppedAt))
			var recorded usage.Figures
			f.Decode(t, "expected/figures.json", &recorded)
			a := New(Config{Dir: f.Path(stored.Worker, "worker"), HasRoom: func() bool { return true }})
			a.Maintain(time.Now())
			test(t, f, a, usage.Selection{Since: recorded.Since, Until: recorded.Until, Step: recorded.Step, AllServices: true})
		})
	})
}

func TestFiguresOfReleasesAreRead(t *testing.T) {
	onWorkerOfReleases(t, func(t *testing.T, f stored.Fixture, a *Archive, selection usage.Selection) {
		var want usage.Figures
		f.Decode(t, "expected/figures.json", &want)
		got, err := a.Figures(t.Context(), selection)
		if err != nil || len(got.Warnings) > 0 {
			t.Fatal(err, got.Warnings)
		}

		const name = "plain.test"
		route := find(t, got.Routes, func(r usage.RouteSums) bool { return r.Route == name })
		wantRoute := find(t, want.Routes, func(r usage.RouteFigures) bool { return r.Route == name })
		if route.ServiceID != wantRoute.ServiceID || route.Count != wantRoute.Requests.Count || route.Failures != wantRoute.Requests.Failures {
			t.Errorf("the route has %+v, want %+v", route, wantRoute)
		}

		tasks := got.Services[route.ServiceID]
		wantTasks := find(t, want.Services, func(s usage.ServiceFigures) bool { return s.ID == route.ServiceID })
		if tasks.Peak() != *wantTasks.Peak || tasks.Per(tasks.Count) != *wantTasks.Mean {
			t.Errorf("the service has %+v, want the mean %+v and the peak %+v", tasks, wantTasks.Mean, wantTasks.Peak)
		}

		var host usage.HostSums
		for _, step := range got.Steps {
			host.Add(step.Host)
		}
		wantHost := find(t, want.Nodes, func(n usage.NodeFigures) bool { return n.ID == f.Nodes[stored.Worker].ID }).Host
		if host.Peak() != wantHost.Peak || host.Per(host.Count) != wantHost.Mean || host.DiskTotalKiB<<10 != wantHost.DiskTotal {
			t.Errorf("the host has %+v, want %+v", host, wantHost)
		}
	})
}

func TestRequestsOfReleasesAreRead(t *testing.T) {
	onWorkerOfReleases(t, func(t *testing.T, f stored.Fixture, a *Archive, selection usage.Selection) {
		var want struct{ Requests json.RawMessage }
		f.Decode(t, "expected/requests.json", &want)
		got, err := a.Requests(t.Context(), selection)
		if err != nil || len(got.Requests) == 0 {
			t.Fatalf("got %+v: %v", got, err)
		}
		got.KeepNewest()
		for _, difference := range stored.Missing(t, got.Requests, want.Requests, "Node") { // the manager adds the node's name
			t.Error(difference)
		}
	})
}

func find[T any](t *testing.T, list []T, matches func(T) bool) T {
	t.Helper()
	i := slices.IndexFunc(list, matches)
	if i < 0 {
		t.Fatalf("nothing matches in %+v", list)
	}
	return list[i]
}
