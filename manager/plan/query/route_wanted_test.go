package query

import (
	"testing"

	"shoal/api/ingress"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestConvertedRouteReplacesThatOfItsLabels(t *testing.T) {
	web := &state.Service{}
	web.ID = "web"
	web.Spec.Labels = map[string]string{
		"traefik.enable": "true", "traefik.http.routers.wiki.rule": "Host(`wiki.test`)", "traefik.http.services.wiki.loadbalancer.server.port": "80",
	}
	v := statetest.View(&state.Cluster{Routing: ingress.Settings{TraefikLabels: true}})
	if routes, _, _ := WantedRoutes(v, web); len(routes) != 1 || routes[0].TLS == ingress.TLSOff {
		t.Fatalf("the labels alone give %+v", routes)
	}
	web.Routes = []ingress.Route{{Host: "wiki.test", Port: 80, TLS: ingress.TLSOff, Optional: true}}
	routes, skipped, err := WantedRoutes(v, web)
	if err != nil || len(skipped) > 0 || !state.SameJSON(routes, web.Routes) {
		t.Errorf("got %+v, %q, %v", routes, skipped, err)
	}
}
