package pages

import (
	"context"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/notify"
)

func routesPage(ctx context.Context, r request) (page, error) {
	status, err := r.Client.ListRoutes(ctx)
	rows := newList(r, status.Routes, func(route ingress.RouteStatus) []string { return []string{route.URL, route.Service} })
	problems := r.Problems.matching(func(p api.Problem) bool { return p.Object.Type == api.ObjectRoute || p.Kind == notify.IngressFailing })
	return page{Title: "Routes", Template: "routes", Data: routesData{Routes: rows, Nodes: status.Nodes}, Problems: problems}, err
}

type routesData struct {
	Routes list[ingress.RouteStatus]
	Nodes  []ingress.NodeStatus
}
