package route

func overviewRoutes() []Route {
	return []Route{{"GET /shoal/v1/overview", Leader, List, Tasks, readers()}}
}
