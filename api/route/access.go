package route

func accessRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/whoami", Node | Leader, Get, System, readers()},
		{"GET /shoal/v1/tokens", Leader, List, Credentials, admins()},
		{"POST /shoal/v1/tokens", Leader, Create, Credentials, admins()},
		{"DELETE /shoal/v1/tokens", Leader, Delete, Credentials, admins()},
		{"POST /shoal/v1/tokens/{name}", Leader, Update, Credentials, admins()},
		{"POST /shoal/v1/token-confirmation", Leader, Update, Credentials, admins()},
		{"DELETE /shoal/v1/tokens/{name}", Leader, Delete, Credentials, admins()},
		{"GET /shoal/v1/quotas", Leader, List, Quotas, readers()},
		{"POST /shoal/v1/quotas", Leader, Update, Quotas, admins()},
		{"DELETE /shoal/v1/quotas/{name}", Leader, Delete, Quotas, admins()},
		{"GET /shoal/v1/registries", Leader, List, Credentials, admins()},
		{"POST /shoal/v1/registries/{name}", Leader, Update, Credentials, admins()},
		{"DELETE /shoal/v1/registries/{name}", Leader, Delete, Credentials, admins()},
		{"GET /shoal/v1/providers", Leader, List, Credentials, admins()},
		{"POST /shoal/v1/providers", Leader, Create, Credentials, admins()},
		{"POST /shoal/v1/providers/{name}", Leader, Update, Credentials, admins()},
		{"DELETE /shoal/v1/providers/{name}", Leader, Delete, Credentials, admins()},
		{"POST /shoal/v1/providers/{name}/rules", Leader, Update, Credentials, admins()},
		{"DELETE /shoal/v1/providers/{name}/rules/{rule}", Leader, Update, Credentials, admins()},
		{"DELETE /shoal/v1/login", Leader, Delete, Logins, readers()},
		{"GET /shoal/v1/login", Node | Leader, List, Logins, everybody()},
		{"POST /shoal/v1/login/start", Node | Leader, Create, Logins, everybody()},
		{"POST /shoal/v1/login", Node | Leader, Create, Logins, everybody()}, // the handler checks the provider's proof
	}
}
