package api

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// askProxies returns the reports of nodes. rawQuery may be "".
func (a *API) askProxies(ctx context.Context, nodes []*state.Node, rawQuery string) []noderpc.Reply[ingress.Report] {
	fanout := noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down, Timeout: 4 * time.Second}
	return noderpc.Each(ctx, fanout, func(ctx context.Context, n *state.Node) (ingress.Report, error) {
		return ProxyReport(ctx, a.config.Nodes, n, rawQuery)
	})
}

func (a *API) listRoutes(v *state.View, r *http.Request) (ingress.Status, error) {
	status := a.routeStatus(r.Context(), v)
	status.Skipped = skippedRoutes(v, v.Services())
	for _, m := range v.Maintenance() {
		if v == v.Whole() && len(slices.Collect(v.ServicesOfHost(m.Host))) == 0 {
			status.Skipped = append(status.Skipped, fmt.Sprintf(
				`host %s has no routes, and new ones will respond with 503 until you run "shoal route maintenance off %[1]s"`, m.Host))
		}
	}
	return status, nil
}

func skippedRoutes(v *state.View, services iter.Seq[*state.Service]) (reasons []string) {
	for s := range services {
		for _, reason := range control.SkippedRoutes(v.Whole(), v.Whole().Service(s.ID)) {
			reasons = append(reasons, "service "+s.Spec.Name+": "+reason)
		}
	}
	return reasons
}

func (a *API) routeStatus(ctx context.Context, v *state.View) ingress.Status {
	var nodes []*state.Node
	if v.HasRoutes() {
		nodes = v.IngressNodes()
	}
	status := ingress.Status{Nodes: make([]ingress.NodeStatus, len(nodes))}
	reports := make([]ingress.Report, len(nodes))
	for i, reply := range a.askProxies(ctx, nodes, "") {
		report := reply.Value
		if reply.Err != nil {
			report.Problems = []string{reply.Err.Error()}
		} else if v != v.Whole() && len(report.Problems) > 0 { // they may name other stacks
			report.Problems = []string{"the proxy has a problem that only an admin can see"}
		}
		reports[i], status.Nodes[i] = report, ingress.NodeStatus{
			ID: nodes[i].ID, Name: query.NodeName(v, nodes[i].ID), Serving: report.Serving, Floating: report.Floating, Problems: report.Problems,
			Outdated: report.Version != 0 && report.Version < query.Deref(v.Whole().Cluster()).Version.Index,
		}
	}
	slices.SortFunc(status.Nodes, func(a, b ingress.NodeStatus) int { return cmp.Compare(a.Name, b.Name) })
	status.Routes = query.Routes(v, reports, time.Now())
	problems := a.problems(ctx)
	addRouteProblems(status.Routes, problems)
	return status
}

// routedHost returns the Host of the routes that serve a name, or "".
func routedHost(v *state.View, name string) string {
	name = strings.ToLower(name)
	for _, host := range []string{name, cmp.Or(ingress.Wildcard(name), name)} {
		for range v.ServicesOfHost(host) {
			return host
		}
	}
	return ""
}

func routeSettings(v *state.View, _ *http.Request) (ingress.StoredSettings, error) {
	cluster, issuer := query.Deref(v.Cluster()), query.Deref(v.Whole().Issuer())
	stored := ingress.StoredSettings{Version: cluster.Version.Index, Settings: cluster.Routing, RootCert: string(issuer.RootCert)}
	stored.Level = api.OldestLevel // its leader ignores an update that clears a setting without it
	return stored, nil
}

func (a *API) startHostMaintenance(w http.ResponseWriter, r *http.Request, in ingress.Maintenance, body []byte) error {
	if err := validate.Maintenance(in); err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanHostMaintenance(v, r.PathValue("id"), &in)
		return changes, outcome{status: http.StatusOK}, err
	})
}

func (a *API) endHostMaintenance(w http.ResponseWriter, r *http.Request) error {
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanHostMaintenance(v, r.PathValue("id"), nil)
		return changes, outcome{status: http.StatusOK}, err
	})
}

func (a *API) updateRouteSettings(w http.ResponseWriter, r *http.Request, in ingress.StoredSettings, body []byte) error {
	if err := validate.RouteSettings(&in); err != nil {
		return err
	}
	if err := a.checkFloatingAddr(r.Context(), in.Settings); err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanRouteSettings(v, in)
		return changes, outcome{status: http.StatusOK}, err
	})
}

func (a *API) planRouteSettings(w http.ResponseWriter, r *http.Request, in ingress.StoredSettings, _ []byte) error {
	if err := validate.RouteSettings(&in); err != nil {
		return err
	}
	return reader(a, func(v *state.View, _ *http.Request) (ingress.SettingsPlan, error) {
		return control.PreviewRouteSettings(v, in)
	})(w, r)
}

// checkFloatingAddr has the ingress nodes test a new address. All that respond must be able to hold it.
func (a *API) checkFloatingAddr(ctx context.Context, to ingress.Settings) error {
	v, addr := a.config.Store.View(), to.FloatingAddr
	if !addr.IsValid() || addr == v.RouteSettings().FloatingAddr {
		return nil
	}
	nodes, tested := v.NodesMeeting(to.Nodes), false
	for i, reply := range a.askProxies(ctx, nodes, "?check="+addr.String()) {
		if len(reply.Value.Problems) > 0 {
			return apierr.Invalid("invalid FloatingAddr: node %s: %s", query.NodeName(v, nodes[i].ID), reply.Value.Problems[0])
		}
		tested = tested || reply.Err == nil
	}
	if !tested {
		return apierr.Precondition(`no ingress node could test the floating address %s: see "shoal node ls"`, addr)
	}
	return nil
}
