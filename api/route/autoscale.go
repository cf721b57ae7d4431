package route

func autoscaleRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/autoscalers", Leader, List, Services, admins()},
		{"GET /shoal/v1/autoscalers/{id}", Leader, Get, Services, admins()},
		{"POST /shoal/v1/autoscalers/{id}", Leader, Update, Services, admins()},
		{"DELETE /shoal/v1/autoscalers/{id}", Leader, Update, Services, admins()},
		{"POST /shoal/v1/autoscalers/{id}/pause", Leader, Update, Services, admins()},
		{"POST /shoal/v1/autoscalers/{id}/resume", Leader, Update, Services, admins()},
		{"GET /shoal/v1/autoscalers/{id}/history", Leader, Get, Services, admins()},
	}
}
