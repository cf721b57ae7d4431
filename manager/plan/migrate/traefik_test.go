package migrate_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/id"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/migrate"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// deployWiki deploys a router with further options, each of the form ROUTER.KEY=VALUE, and returns the plan.
func deployWiki(t *testing.T, store *statetest.Store, options ...string) *deploy.StackPlan {
	t.Helper()
	var s stackspec.Service
	s.Name = "wiki_web"
	s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "wiki:1"}
	s.Labels = map[string]string{stackspec.Label: "wiki", "traefik.enable": "true", "traefik.http.services.wiki.loadbalancer.server.port": "80"}
	for _, option := range append(options, "wiki.rule=Host(`wiki.test`)") {
		key, value, _ := strings.Cut(option, "=")
		s.Labels["traefik.http.routers."+key] = value
	}
	request := &stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{s}}}
	if err := deploy.CheckStack("wiki", &request.Spec); err != nil {
		t.Fatal(err)
	}
	p, err := deploy.PlanDeploy(store.View(), "wiki", request, nil, time.Now(), id.New)
	if err != nil {
		t.Fatal(err)
	}
	store.Apply(p.Changes...)
	stack := *store.View().Stack("wiki")
	stack.Phase = stackspec.Deployed
	store.Put(&stack)
	return p
}

func wikiCluster() *statetest.Store {
	mesh := allocator.Ingress(netip.MustParsePrefix("10.0.0.0/8"), 24)
	mesh.ID = "ingress"
	return statetest.New(mesh, &state.Cluster{FeatureLevel: api.OldestLevel, Routing: ingress.Settings{TraefikLabels: true, TraefikMode: ingress.TraefikFull}})
}

// upgradedWiki has a site that the mode basic has served on HTTP.
func upgradedWiki(t *testing.T) *statetest.Store {
	t.Helper()
	store := wikiCluster()
	deployWiki(t, store)
	cluster, web := *store.View().Cluster(), *store.View().ServiceByName("wiki_web")
	cluster.Routing.TraefikMode = "basic"
	web.ActiveRoutes = []ingress.Route{{Host: "wiki.test", Port: 80, TLS: ingress.TLSOff, Optional: true}}
	store.Put(&cluster, &web)
	for changes := migrate.Plan(store.View()); len(changes) > 0; changes = migrate.Plan(store.View()) {
		store.Apply(changes...)
	}
	return store
}

func wantScheme(t *testing.T, store *statetest.Store, want string) {
	t.Helper()
	routes := store.View().ServiceByName("wiki_web").ActiveRoutes
	if len(routes) != 1 || routes[0].Port != 80 || (routes[0].TLS == ingress.TLSOff) != (want == "HTTP") {
		t.Errorf("the routes are %v, want one on %s", routes, want)
	}
}

func TestASiteOfTheBasicTraefikModeStaysOnHTTP(t *testing.T) {
	store := upgradedWiki(t)
	first := deployWiki(t, store)
	wantScheme(t, store, "HTTP")
	if w := first.Out.Warnings; len(w) != 1 || !strings.Contains(w[0], "route wiki.test now follows all of Traefik's labels, and stays on HTTP") {
		t.Errorf("the first deploy warns: %q", w)
	}
	if second := deployWiki(t, store); second.Out.Changed || len(second.Out.Warnings) > 0 {
		t.Errorf("the second deploy: %+v", second.Out)
	}
	deployWiki(t, store, "wiki.priority=5")
	wantScheme(t, store, "HTTP")
	deployWiki(t, store, "wiki.tls=true")
	wantScheme(t, store, "HTTPS")
}

func TestThePlanSaysThatAConvertedRouteMovesToHTTPS(t *testing.T) {
	store := upgradedWiki(t)
	warnings := strings.Join(deployWiki(t, store, "wiki.tls=true").Out.Warnings, "\n")
	wantScheme(t, store, "HTTPS")
	if !strings.Contains(warnings, "moves to HTTPS") || strings.Contains(warnings, "outside a deployment") {
		t.Errorf("the deploy warns: %s", warnings)
	}
}

func TestOtherRoutersGetHTTPSWithoutTheirEntryPoint(t *testing.T) {
	store := wikiCluster()
	deployWiki(t, store, "wiki.entrypoints=web")
	wantScheme(t, store, "HTTP")
	deployWiki(t, store)
	wantScheme(t, store, "HTTPS")
}

func TestAnAddedRouterMovesAConvertedRouteToHTTPS(t *testing.T) {
	store := upgradedWiki(t)
	deployWiki(t, store)
	deployWiki(t, store, "secure.rule=Host(`wiki.test`)", "secure.entrypoints=websecure")
	wantScheme(t, store, "HTTPS")
}
