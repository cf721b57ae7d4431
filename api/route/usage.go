package route

func usageRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/usage/nodes", Leader, List, Nodes, admins()},
		{"GET /shoal/v1/usage/nodes/{id}/history", Leader, Get, Nodes, admins()},
		{"GET /shoal/v1/usage/services", Leader, List, Services, admins()},
		{"GET /shoal/v1/usage/services/{id}/history", Leader, Get, Services, admins()},
	}
}
