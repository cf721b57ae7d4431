package route

func jobRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/jobs", Leader, List, Services, admins()},
		{"GET /shoal/v1/jobs/{id}/runs", Leader, Get, Services, admins()},
		{"GET /shoal/v1/jobs/{id}/runs/{run}", Leader, Get, Services, admins()},
		{"POST /shoal/v1/jobs/{id}/runs", Leader, Update, Services, admins()},
		{"POST /shoal/v1/jobs/{id}/stop", Leader, Update, Services, admins()},
		{"POST /shoal/v1/jobs/{id}/pause", Leader, Update, Services, admins()},
		{"POST /shoal/v1/jobs/{id}/resume", Leader, Update, Services, admins()},
	}
}
