package route

func releaseRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/releases", Leader, List, Releases, readers()},
		{"GET /shoal/v1/releases/{name}", Leader, Get, Releases, readers()},
		{"GET /shoal/v1/releases/{name}/drift", Leader, Get, ReleaseValues, deployers()},
		{"GET /shoal/v1/releases/{name}/lookup", Leader, Get, ReleaseValues, deployers()},
		{"GET /shoal/v1/releases/{name}/revisions/{number}", Leader, Get, ReleaseValues, deployers()},
		{"GET /shoal/v1/releases/{name}/revisions/{number}/details", Leader, Get, Releases, readers()},
		{"POST /shoal/v1/releases/{name}", Leader, Update, Releases, deployers()},
		{"POST /shoal/v1/releases/{name}/rollback", Leader, Update, Releases, deployers()},
		{"POST /shoal/v1/releases/{name}/test", Leader, Update, Releases, deployers()},
		{"POST /shoal/v1/releases/{name}/cancel", Leader, Update, Releases, deployers()},
		{"POST /shoal/v1/releases/{name}/uninstall", Leader, Delete, Releases, deployers()},
	}
}
