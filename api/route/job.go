package route

func jobRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/jobs", Leader, List, Services, readers()},
		{"GET /shoal/v1/jobs/{id}/runs", Leader, Get, Services, readers()},
		{"GET /shoal/v1/jobs/{id}/runs/{run}", Leader, Get, Services, readers()},
		{"POST /shoal/v1/jobs/{id}/runs", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/jobs/{id}/stop", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/jobs/{id}/pause", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/jobs/{id}/resume", Leader, Update, Services, deployers()},
	}
}
