package route

func autoscaleRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/autoscalers", Leader, List, Services, readers()},
		{"GET /shoal/v1/autoscalers/{id}", Leader, Get, Services, readers()},
		{"POST /shoal/v1/autoscalers/{id}", Leader, Update, Services, deployers()},
		{"DELETE /shoal/v1/autoscalers/{id}", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/autoscalers/{id}/pause", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/autoscalers/{id}/resume", Leader, Update, Services, deployers()},
		{"GET /shoal/v1/autoscalers/{id}/history", Leader, Get, Services, readers()},
	}
}
