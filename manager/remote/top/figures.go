package top

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Figures returns what the nodes have kept of the selected services.
func (n Archives) Figures(ctx context.Context, v *state.View, q usage.Query, now time.Time) (usage.Figures, error) {
	if err := usage.CheckRange(q.Since, q.Until, now); err != nil {
		return usage.Figures{}, apierr.Invalid("%v", err)
	}
	services, selection, err := selectServices(v, q.Stack, q.Services)
	if err != nil {
		return usage.Figures{}, err
	}
	nodes, err := findNodes(v, q.Nodes)
	if err != nil {
		return usage.Figures{}, err
	}
	since, until := limitRange(q.Since, q.Until, now, time.Hour)
	selection.Step = chooseStep(q.Step, since, until, now)
	selection.Since = since.Truncate(selection.Step)
	selection.Until = until

	m := newMerger(v, selection)
	missing, err := gather(ctx, n, v, nodeCall{nodes: nodes, path: usage.ArchivePath, selection: selection}, m.add)
	if err != nil {
		return usage.Figures{}, err
	}
	if len(q.Nodes) == 0 {
		m.warnings = append(m.warnings, removalWarnings(v, q.Stack, selection.Since)...)
	}
	figures := usage.Figures{
		Since: selection.Since, Until: until, Step: selection.Step, Missing: missing, Warnings: slices.Sorted(slices.Values(m.warnings)),
		Points: m.points(len(q.Nodes) == 1), Services: m.serviceTotals(services), Routes: m.routeTotals(services), Nodes: m.nodeTotals(nodes),
	}
	if q.Stack != "" || len(q.Services) > 0 {
		clearBeforeCreation(figures, v.Stack(q.Stack), services)
	}
	return figures, nil
}

// clearBeforeCreation leaves gaps instead of zeros for the time in which neither the stack, which may be nil, nor any
// of the services existed.
func clearBeforeCreation(f usage.Figures, stack *state.Stack, services []*state.Service) {
	for i, p := range f.Points {
		end := p.Time.Add(f.Step)
		stackExisted := stack != nil && stack.CreatedAt.Before(end)
		existed := func(s *state.Service) bool { return s.CreatedAt.Before(end) }
		if stackExisted || slices.ContainsFunc(services, existed) {
			return
		}
		f.Points[i] = usage.Point{Time: p.Time, Host: p.Host}
	}
}

func (m *merger) length() time.Duration { return m.selection.Until.Sub(m.selection.Since) }

func (m *merger) serviceTotals(services []*state.Service) []usage.ServiceFigures {
	requests := map[string]usage.RequestSums{}
	for key, route := range m.routes {
		sum := requests[key.ServiceID]
		sum.Add(route.RequestSums)
		requests[key.ServiceID] = sum
	}
	totals := make([]usage.ServiceFigures, 0, len(services))
	for _, s := range services {
		total := usage.ServiceFigures{ID: s.ID, Name: s.Spec.Name}
		resources := query.Deref(query.EffectiveSpec(m.view, s).TaskTemplate.Resources)
		reservation := query.Deref(resources.Reservations)
		limit := query.Deref(resources.Limits)
		total.Reservation = usage.Amount{NanoCPUs: reservation.NanoCPUs, MemoryBytes: reservation.MemoryBytes}
		total.Limit = usage.Amount{NanoCPUs: limit.NanoCPUs, MemoryBytes: limit.MemoryBytes}
		if sums := m.services[s.ID]; sums.Count > 0 {
			total.Mean = new(sums.Per(sums.Count))
			total.Peak = new(sums.Peak())
			total.PeakAt = sums.PeakAt
		}
		if sums := requests[s.ID]; sums.Count > 0 || s.Routed() {
			total.Requests = new(sums.Figures(m.length()))
		}
		totals = append(totals, total)
	}
	slices.SortFunc(totals, func(a, b usage.ServiceFigures) int { return cmp.Compare(a.Name, b.Name) })
	return totals
}

// routeTotals includes the present routes of services, also if they had no requests.
func (m *merger) routeTotals(services []*state.Service) []usage.RouteFigures {
	for _, s := range services {
		for _, r := range s.ActiveRoutes {
			key := usage.RouteKey{ServiceID: s.ID, Route: r.Match()}
			m.routes[key] = cmp.Or(m.routes[key], &usage.RouteSums{})
		}
	}
	former := formerServices(m.view, "")
	totals := make([]usage.RouteFigures, 0, len(m.routes))
	for key, sums := range m.routes {
		total := usage.RouteFigures{
			Route: key.Route, ServiceID: key.ServiceID, Service: former[key.ServiceID],
			Removed: true, Requests: sums.Figures(m.length()), Failing: sums.Failing,
		}
		if s := m.view.Service(key.ServiceID); s != nil {
			total.Service = s.Spec.Name
			total.Removed = !slices.ContainsFunc(s.ActiveRoutes, func(r ingress.Route) bool { return r.Match() == key.Route })
		}
		totals = append(totals, total)
	}
	slices.SortFunc(totals, func(a, b usage.RouteFigures) int {
		return cmp.Or(cmp.Compare(a.Route, b.Route), cmp.Compare(a.Service, b.Service), cmp.Compare(a.ServiceID, b.ServiceID))
	})
	return totals
}

func (m *merger) nodeTotals(nodes []*state.Node) []usage.NodeFigures {
	totals := make([]usage.NodeFigures, 0, len(nodes))
	for _, node := range nodes {
		sums := m.nodes[node.ID]
		total := usage.NodeFigures{ID: node.ID, Name: query.NodeName(m.view, node.ID), Host: sums.Host.Figures()}
		if sums.Host.Count > 0 {
			total.Tasks = &usage.TaskFigures{}
			addTasks(total.Tasks, sums)
		}
		totals = append(totals, total)
	}
	slices.SortFunc(totals, func(a, b usage.NodeFigures) int { return cmp.Compare(a.Name, b.Name) })
	return totals
}
