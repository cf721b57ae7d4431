package route

func overviewRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/overview", Leader, List, Tasks, readers()},
		{"GET /shoal/v1/history", Leader, List, Stacks, readers()},
		{"POST /rpc/audit", ManagerRPC, Create, Audit, managers()},
	}
}
