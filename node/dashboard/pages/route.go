package pages

import (
	"context"

	"shoal/api/ingress"
)

func routesPage(ctx context.Context, r request) (page, error) {
	status, err := r.Client.ListRoutes(ctx)
	rows := newList(r, status.Routes, func(route ingress.RouteStatus) []string { return []string{route.URL, route.Service} })
	return page{Title: "Routes", Template: "routes", Data: routesData{Routes: rows, Nodes: status.Nodes}}, err
}

type routesData struct {
	Routes list[ingress.RouteStatus]
	Nodes  []ingress.NodeStatus
}
