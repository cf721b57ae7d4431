package route

func gitRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/git-sources", Leader, List, GitSources, readers()},
		{"POST /shoal/v1/git-sources", Leader, Create, GitSources, admins()},
		{"GET /shoal/v1/git-sources/{name}", Leader, Get, GitSources, readers()},
		{"POST /shoal/v1/git-sources/{name}", Leader, Update, GitSources, admins()},
		{"DELETE /shoal/v1/git-sources/{name}", Leader, Delete, GitSources, admins()},
		{"POST /shoal/v1/git-sources/{name}/sync", Leader, Update, GitSources, deployers()},
		{"POST /shoal/v1/git-sources/{name}/rebuild", Leader, Update, GitSources, deployers()},
		{"POST /shoal/v1/git-sources/{name}/pause", Leader, Update, GitSources, deployers()},
		{"POST /shoal/v1/git-sources/{name}/resume", Leader, Update, GitSources, deployers()},
		{"POST /shoal/v1/git-sources/{name}/report", Leader, Update, GitSources, deployers()}, // the handler checks the source's token
	}
}
