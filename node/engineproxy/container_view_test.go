package engineproxy

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/filters"

	"shoal/internal/net/wire"
	"shoal/manager/remote/relay"
	workernet "shoal/worker/network"
)

func testBridges() bridges {
	return bridges{
		{ID: "e0", Name: gatewayNetwork, Labels: map[string]string{workernet.ClusterLabel: "c"}},
		{ID: "e1", Name: "front", Labels: map[string]string{labelNetwork: "id1front"}},
		{ID: "e2", Name: "back.id2back", Labels: map[string]string{labelNetwork: "id2back"}},
	}
}

func TestContainersShowClusterNetworks(t *testing.T) {
	container := func(mode, networks string) string {
		return `{"Config":{"Labels":{"` + LabelAttachment + `":"a1"}},"HostConfig":{"Memory":9007199254740993,"NetworkMode":"` + mode +
			`"},"Id":"c1","NetworkSettings":{"Networks":{` + networks + `}}}`
	}
	for name, c := range map[string]struct{ engine, want string }{
		"task": {
			container("e0", `"front":{"Future":1,"NetworkID":"e1"},"`+gatewayNetwork+`":{"NetworkID":"e0"}`),
			container("default", `"front":{"Future":1,"NetworkID":"id1front"}`),
		},
		"never started": {container("e2", `"e2":{"NetworkID":""}`), container("back", `"back":{"NetworkID":"id2back"}`)},
		"local network of the same name": {
			container("back", `"back":{"NetworkID":"e9"},"back.id2back":{"NetworkID":"e2"}`),
			container("back", `"back":{"NetworkID":"e9"},"back.id2back":{"NetworkID":"id2back"}`),
		},
		"no cluster network": {container("bridge", `"bridge":{"Z":1,"A":2}`), container("bridge", `"bridge":{"Z":1,"A":2}`)},
	} {
		e := proxyFor(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/networks":
				wire.WriteJSON(w, testBridges())
			case "/containers/json":
				_, _ = io.WriteString(w, "["+c.engine+"]")
			default:
				_, _ = io.WriteString(w, c.engine)
			}
		})
		got := []string{
			responseTo(t, e.ServeHTTP, "/v1.41/containers/c1/json"),
			responseTo(t, e.Door(func(map[string]string) bool { return true }, slog.Default()).ServeHTTP, relay.Path+"/containers/c1/json"),
			responseTo(t, e.ServeHTTP, "/containers/json"),
		}
		if want := []string{c.want, c.want, "[" + c.want + "]"}; !slices.Equal(got, want) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, want)
		}
	}
}

func TestNetworkFilterAcceptsClusterNetworks(t *testing.T) {
	for ref, want := range map[string][]string{
		"id1front":     {"e1", "front", "id1front"},
		"id1":          {"e1", "front", "id1"},
		"back":         {"back", "back.id2back", "e2"},
		"bridge":       {"bridge"},
		gatewayNetwork: {" "},
	} {
		target := "/containers/json?all=1&filters=" + url.QueryEscape(`{"network":["`+ref+`"],"label":["a"]}`)
		query := testBridges().translateFilter(httptest.NewRequestWithContext(t.Context(), http.MethodGet, target, nil)).URL.Query()
		args, err := filters.FromJSON(query.Get("filters"))
		if got := slices.Sorted(slices.Values(args.Get("network"))); err != nil || !slices.Equal(got, want) || !args.Contains("label") || !query.Has("all") {
			t.Errorf("%s: query %v, %v; want networks %q", ref, query, err, want)
		}
	}
}
