package route

func notifyRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/problems", Node, List, System, readers()},
		{"GET /shoal/v1/failures", Leader, List, Logs, readers()},
		{"GET /shoal/v1/services/{id}/failure", Leader, Get, Logs, readers()},
		{"GET /shoal/v1/destinations", Leader, List, Destinations, admins()},
		{"POST /shoal/v1/destinations", Leader, Create, Destinations, admins()},
		{"DELETE /shoal/v1/destinations/{name}", Leader, Delete, Destinations, admins()},
		{"POST /shoal/v1/destinations/{name}/test", Leader, Update, Destinations, admins()},
	}
}
