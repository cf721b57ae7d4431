package pages

import (
	"context"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/netpolicy"
	"shoal/api/notify"
	"shoal/internal/apierr"
)

func routesPage(ctx context.Context, r request) (page, error) {
	status, err := r.Client.ListRoutes(ctx)
	hasButton := map[string]bool{} // by host
	routes := withActions(status.Routes, func(route ingress.RouteStatus) []action {
		if hasButton[route.Host] {
			return nil
		}
		hasButton[route.Host] = true
		return []action{maintenanceAction(route, r.mayChange())}
	})
	rows := newList(r, routes, func(route row[ingress.RouteStatus]) []string { return []string{route.Item.URL, route.Item.Service} })
	problems := r.Problems.matching(func(p api.Problem) bool { return p.Object.Type == api.ObjectRoute || p.Kind == notify.IngressFailing })
	return page{Title: "Routes", Template: "routes", Data: routesData{Routes: rows, Nodes: status.Nodes}, Problems: problems}, err
}

type routesData struct {
	Routes list[row[ingress.RouteStatus]]
	Nodes  []ingress.NodeStatus
}

func maintenanceAction(route ingress.RouteStatus, allowed bool) action {
	host := route.Host
	if route.Maintenance {
		return action{
			ID: "maintenance-off-" + host, Label: "End maintenance", Title: "End the maintenance of " + host + "?", Text: "Its routes serve all clients again.",
			URL: objectPath("routes", host, "maintenance-off"), Command: command("route", "maintenance", "off", host), Allowed: allowed,
		}
	}
	return action{
		ID: "maintenance-on-" + host, Label: "Start maintenance", Title: "Start the maintenance of " + host + "?", Confirm: host,
		Text: "All routes of the host respond with 503 until you end it. Its tasks keep running.",
		URL:  objectPath("routes", host, "maintenance-on"), Command: command("route", "maintenance", "on", host) + " ", Allowed: allowed,
		Fields: []field{{Name: "allow", Label: "Clients that are still served", Type: "textarea", Flag: "--allow ", Optional: true, Hint: "One address or subnet on each line."}},
	}
}

func startMaintenance(ctx context.Context, r request) (outcome, error) {
	m := ingress.Maintenance{Host: r.name()}
	for _, text := range r.lines("allow") {
		subnet, err := netpolicy.ParseSubnet(text)
		if err != nil {
			return outcome{}, apierr.Invalid("invalid client %.80q: %v", text, err)
		}
		m.Allow = append(m.Allow, subnet)
	}
	return outcome{Message: "Starting the maintenance of " + m.Host + "."}, r.Client.StartHostMaintenance(ctx, m)
}

func endMaintenance(ctx context.Context, r request) (outcome, error) {
	return outcome{Message: "Ending the maintenance of " + r.name() + "."}, r.Client.EndHostMaintenance(ctx, r.name())
}
