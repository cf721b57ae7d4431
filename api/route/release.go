package route

func releaseRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/releases", Leader, List, Releases, admins()},
		{"GET /shoal/v1/releases/{name}", Leader, Get, Releases, admins()},
		{"GET /shoal/v1/releases/{name}/drift", Leader, Get, ReleaseValues, admins()},
		{"GET /shoal/v1/releases/{name}/lookup", Leader, Get, ReleaseValues, admins()},
		{"GET /shoal/v1/releases/{name}/revisions/{number}", Leader, Get, ReleaseValues, admins()},
		{"GET /shoal/v1/releases/{name}/revisions/{number}/details", Leader, Get, Releases, admins()},
		{"POST /shoal/v1/releases/{name}", Leader, Update, Releases, admins()},
		{"POST /shoal/v1/releases/{name}/rollback", Leader, Update, Releases, admins()},
		{"POST /shoal/v1/releases/{name}/test", Leader, Update, Releases, admins()},
		{"POST /shoal/v1/releases/{name}/cancel", Leader, Update, Releases, admins()},
		{"POST /shoal/v1/releases/{name}/uninstall", Leader, Delete, Releases, admins()},
	}
}
