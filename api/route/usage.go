package route

func usageRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/usage/nodes", Leader, List, Nodes, readers()},
		{"GET /shoal/v1/usage/nodes/{id}/history", Leader, Get, Nodes, readers()},
		{"GET /shoal/v1/usage/disks", Leader, List, Nodes, readers()},
		{"GET /shoal/v1/usage/services", Leader, List, Services, readers()},
		{"GET /shoal/v1/usage/services/{id}/history", Leader, Get, Services, readers()},
		{"GET /shoal/v1/usage/figures", Leader, List, Services, readers()},
		{"GET /shoal/v1/usage/requests", Leader, List, Services, readers()},
	}
}
