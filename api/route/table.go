package route

import "slices"

// All returns the route table.
func All() []Route {
	return slices.Concat(daemonRoutes(), clusterRoutes(), serviceRoutes(), jobRoutes(), releaseRoutes(), valueRoutes(), networkRoutes(), volumeRoutes(), volumeOperationRoutes(), autoscaleRoutes(), usageRoutes(), overviewRoutes(), accessRoutes(), notifyRoutes(), gitRoutes(), engineRoutes(), rpcRoutes())
}

func admins() []Role      { return []Role{Local, Client, Manager} }
func engineUsers() []Role { return append(admins(), EngineUser) }
func deployers() []Role   { return append(engineUsers(), Deployer) }
func readers() []Role     { return append(deployers(), Viewer) }
func everybody() []Role   { return append(readers(), Anonymous) }
func local() []Role       { return []Role{Local} }
func managers() []Role    { return []Role{Manager} }
func nodes() []Role       { return []Role{Manager, Worker} }
func anonymous() []Role   { return []Role{Anonymous} }

func daemonRoutes() []Route {
	return []Route{
		{"GET /_ping", Node, Get, System, readers()},
		{"GET /version", Node, Get, System, readers()},
		{"GET /info", Node, Get, System, readers()},
		{"GET /shoal/v1/version", Node, Get, System, readers()},
		{"GET /shoal/v1/healthz", Node, Get, System, readers()},
		{"GET /shoal/v1/readyz", Node, Get, System, readers()},
		{"GET /shoal/v1/livez", Node, Get, System, readers()},
		{"GET /shoal/v1/metrics", Node, Get, System, admins()},
		{"GET /shoal/v1/status", Node, Get, System, readers()},
		{"GET /shoal/v1/preflight", Node, Get, Diagnostics, admins()},
		{"GET /shoal/v1/debug/profile", Node, Get, Profiles, local()},
		{"GET /shoal/v1/debug/trace", Node, Get, Profiles, local()},
		{"GET /shoal/v1/debug/{profile}", Node, Get, Profiles, local()},
		{"GET /metrics", Metrics, Get, System, anonymous()},
		{"GET /healthz", Metrics, Get, System, anonymous()},
		{"GET /readyz", Metrics, Get, System, anonymous()},
		{"GET /livez", Metrics, Get, System, anonymous()},
	}
}

func clusterRoutes() []Route {
	return []Route{
		{"POST /swarm/init", Node, Create, Cluster, admins()},
		{"POST /swarm/join", Node, Update, Cluster, admins()},
		{"POST /swarm/leave", Node, Update, Cluster, admins()},
		{"POST /swarm/unlock", Node, Update, Cluster, admins()},
		{"POST /swarm/update", Leader, Update, Cluster, admins()},
		{"POST /shoal/v1/recover", Node, Update, Cluster, admins()},
		{"POST /shoal/v1/restore", Node, Update, Cluster, admins()},
		{"GET /shoal/v1/features", Leader, Get, Cluster, readers()},
		{"POST /shoal/v1/features", Leader, Update, Cluster, admins()},
		{"GET /swarm", Leader, Get, Credentials, admins()}, // includes the join tokens
		{"GET /swarm/unlockkey", Leader, Get, Credentials, admins()},
		{"GET /shoal/v1/join-token/{role}", Leader, Create, Credentials, admins()},
		{"POST /shoal/v1/certificates", Leader, Create, Credentials, admins()},
		{"GET /shoal/v1/backup/key", Node, Get, Credentials, admins()},
		{"GET /shoal/v1/backup", Node, Create, Backups, admins()},
		{"GET /shoal/v1/audit", Leader, List, Audit, admins()},
		{"GET /shoal/v1/doctor", Leader, Create, Diagnostics, admins()}, // runs probe containers
		{"GET /shoal/v1/why/{id}", Leader, Get, Diagnostics, readers()},
		{"GET /shoal/v1/why/{id}/connection", Leader, Get, Diagnostics, readers()},
		{"GET /shoal/v1/routes", Leader, List, Services, readers()},
		{"POST /shoal/v1/routes/{id}/maintenance", Leader, Update, Services, deployers()},
		{"DELETE /shoal/v1/routes/{id}/maintenance", Leader, Update, Services, deployers()},
		{"GET /shoal/v1/route-settings", Leader, Get, Cluster, readers()},
		{"POST /shoal/v1/route-settings/plan", Leader, Update, Cluster, admins()},
		{"POST /shoal/v1/route-settings", Leader, Update, Cluster, admins()},
		{"GET /events", Node, Watch, Events, readers()},
		{"GET /nodes", Leader, List, Nodes, readers()},
		{"GET /nodes/{id}", Leader, Get, Nodes, readers()},
		{"POST /nodes/{id}/update", Leader, Update, Nodes, admins()},
		{"POST /shoal/v1/nodes/{id}/down-after", Leader, Update, Nodes, admins()},
		{"POST /shoal/v1/nodes/{id}/taints", Leader, Update, Nodes, admins()},
		{"POST /shoal/v1/nodes/{id}/addresses", Node, Update, Nodes, admins()},
		{"GET /shoal/v1/nodes/{id}/maintenance", Leader, Get, Nodes, admins()},
		{"POST /shoal/v1/nodes/{id}/maintenance", Leader, Update, Nodes, admins()},
		{"GET /shoal/v1/nodes/{id}/last-image-copies", Leader, Get, Nodes, admins()},
		{"GET /shoal/v1/nodes/{id}/containers/{container}/anonymous-data", Leader, Get, Nodes, admins()},
		{"DELETE /nodes/{id}", Leader, Delete, Nodes, admins()},
	}
}

func serviceRoutes() []Route {
	return []Route{
		{"GET /services", Leader, List, Services, readers()},
		{"POST /services/create", Leader, Create, Services, deployers()},
		{"GET /services/{id}", Leader, Get, Services, readers()},
		{"POST /services/{id}/update", Leader, Update, Services, deployers()},
		{"DELETE /services/{id}", Leader, Delete, Services, deployers()},
		{"GET /shoal/v1/services/{id}/revisions", Leader, Get, Services, readers()},
		{"GET /shoal/v1/services/{id}/missing-images", Leader, Get, Services, readers()},
		{"POST /shoal/v1/services/{id}/check-update", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/rollback", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/run", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/heartbeat", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/pause", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/resume", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/abort", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/promote", Leader, Update, Services, deployers()},
		{"POST /shoal/v1/services/{id}/rebalance", Leader, Update, Services, deployers()},
		{"GET /shoal/v1/rebalance", Leader, List, Services, readers()},
		{"GET /tasks", Leader, List, Tasks, readers()},
		{"GET /tasks/{id}", Leader, Get, Tasks, readers()},
		{"GET /services/{id}/logs", Node, Get, Logs, readers()},
		{"GET /tasks/{id}/logs", Node, Get, Logs, readers()},
		{"GET /shoal/v1/logs", Node, Get, Logs, readers()},
		{"DELETE /shoal/v1/logs", Node, Delete, Logs, deployers()},
		{"GET /shoal/v1/stacks", Leader, List, Stacks, readers()},
		{"GET /shoal/v1/stacks/{name}", Leader, Get, Stacks, readers()},
		{"POST /shoal/v1/stacks/{name}", Leader, Update, Stacks, deployers()},
		{"DELETE /shoal/v1/stacks/{name}", Leader, Delete, Stacks, deployers()},
		{"GET /shoal/v1/stacks/{name}/revisions", Leader, Get, Stacks, readers()},
		{"GET /shoal/v1/stacks/{name}/missing-images", Leader, Get, Stacks, readers()},
		{"GET /shoal/v1/stacks/{name}/registries", Leader, Get, Stacks, deployers()},
		{"GET /shoal/v1/stacks/{name}/volumes", Leader, Get, Stacks, readers()},
		{"GET /shoal/v1/stacks/{name}/variables", Leader, Get, Stacks, readers()},
		{"GET /shoal/v1/stacks/{name}/inputs", Leader, Get, StackInputs, deployers()},
		{"POST /shoal/v1/stacks/{name}/rollback", Leader, Update, Stacks, deployers()},
		{"POST /shoal/v1/stacks/{name}/promote", Leader, Update, Stacks, deployers()},
		{"POST /shoal/v1/stacks/{name}/abort", Leader, Update, Stacks, deployers()},
		{"POST /shoal/v1/stacks/{name}/stop", Leader, Update, Stacks, deployers()},
		{"POST /shoal/v1/stacks/{name}/start", Leader, Update, Stacks, deployers()},
		{"POST /shoal/v1/stacks/{name}/clone", Leader, Update, Stacks, deployers()},
		{"POST /shoal/v1/stacks/{name}/open", Leader, Update, Stacks, deployers()},
		{"GET /shoal/v1/stacks/{name}/rehearsals", Leader, Get, Stacks, readers()},
		{"DELETE /shoal/v1/stacks/{name}/rehearsals/{id}", Leader, Update, Stacks, deployers()},
	}
}

func valueRoutes() []Route {
	return []Route{
		{"GET /secrets", Leader, List, Secrets, readers()},
		{"POST /secrets/create", Leader, Create, Secrets, deployers()},
		{"GET /secrets/{id}", Leader, Get, Secrets, readers()},
		{"POST /secrets/{id}/update", Leader, Update, Secrets, deployers()},
		{"DELETE /secrets/{id}", Leader, Delete, Secrets, deployers()},
		{"GET /shoal/v1/secrets/{id}/versions", Leader, Get, Secrets, readers()},
		{"POST /shoal/v1/secrets/{id}/set", Leader, Update, Secrets, deployers()},
		{"GET /configs", Leader, List, Configs, readers()},
		{"POST /configs/create", Leader, Create, Configs, deployers()},
		{"GET /configs/{id}", Leader, Get, Configs, readers()},
		{"POST /configs/{id}/update", Leader, Update, Configs, deployers()},
		{"DELETE /configs/{id}", Leader, Delete, Configs, deployers()},
		{"GET /shoal/v1/configs/{id}/versions", Leader, Get, Configs, readers()},
		{"POST /shoal/v1/configs/{id}/set", Leader, Update, Configs, deployers()},
	}
}

func networkRoutes() []Route {
	return []Route{
		{"GET /networks", Node | Leader, List, Networks, readers()},
		{"POST /networks/create", Node | Leader, Create, Networks, deployers()},
		{"POST /networks/prune", Node | Leader, Delete, Networks, admins()},
		{"GET /networks/{id}", Node | Leader, Get, Networks, readers()},
		{"DELETE /networks/{id}", Node | Leader, Delete, Networks, deployers()},
		{"POST /networks/{id}/connect", Node, Create, Attachments, engineUsers()},
		{"POST /networks/{id}/disconnect", Node, Delete, Attachments, engineUsers()},
		{"GET /shoal/v1/attachments", Leader, List, Attachments, admins()},
		{"POST /shoal/v1/attachments", Leader, Create, Attachments, admins()},
		{"DELETE /shoal/v1/attachments/{id}", Leader, Delete, Attachments, admins()},
	}
}

func engineRoutes() []Route {
	return []Route{
		{"POST /containers/create", Node, Create, Containers, engineUsers()},
		{"GET /containers/json", Engine, List, Containers, readers()},
		{"GET /containers/{id}/json", Engine, Get, Containers, readers()},
		{"GET /containers/{id}/top", Engine, Get, Containers, deployers()},
		{"GET /containers/{id}/stats", Engine, Get, Containers, readers()},
		{"GET /containers/{id}/changes", Engine, Get, Containers, readers()},
		{"POST /containers/{id}/wait", Engine, Watch, Containers, readers()},
		{"POST /containers/{id}/kill", Engine, Update, Containers, deployers()},
		{"GET /containers/{id}/archive", Engine, Exec, Containers, deployers()},
		{"PUT /containers/{id}/archive", Engine, Exec, Containers, deployers()},
		{"POST /containers/{id}/attach", Engine, Exec, Containers, deployers()},
		{"POST /containers/{id}/resize", Engine, Exec, Containers, deployers()},
		{"POST /containers/{id}/exec", Engine, Exec, Containers, deployers()},
		{"GET /exec/{id}/json", Engine, Exec, Containers, deployers()},
		{"POST /exec/{id}/start", Engine, Exec, Containers, deployers()},
		{"POST /exec/{id}/resize", Engine, Exec, Containers, deployers()},
		{"POST /shoal/v1/forward/{container}", Node, Exec, Containers, deployers()},
		{"GET /containers/{id}/logs", Engine, Get, Logs, readers()},
		{"GET /volumes", Node, List, Volumes, readers()},
		{"POST /volumes/create", Node, Create, Volumes, deployers()},
		{"GET /volumes/{name}", Node, Get, Volumes, readers()},
		{"PUT /volumes/{name}", Node, Update, Volumes, deployers()},
		{"DELETE /volumes/{name}", Node, Delete, Volumes, deployers()},
		{"POST /shoal/v1/images/upload", Node, Create, Images, deployers()},
		{"POST /shoal/v1/images/build", Node, Create, Images, deployers()}, // the handler checks the grant build
		{"POST /shoal/v1/images/offer", Node, Create, Images, deployers()},
		{"POST /shoal/v1/images/adopt", Node, Update, Images, deployers()}, // the handler checks the grant engine
		{"GET /shoal/v1/image-tags", Leader, List, Services, readers()},
		{"GET /distribution/", Node, Get, Images, deployers()},
		{"/", Node, Proxy, DockerEngine, engineUsers()}, // the rest of the Engine API
	}
}

func rpcRoutes() []Route {
	return []Route{
		{"/join", Join, Create, Nodes, anonymous()},        // the handler checks the join token
		{"/renew", Join, Update, Credentials, anonymous()}, // the handler checks the expired certificate
		{"POST /session", ManagerRPC, Create, Sessions, nodes()},
		{"POST /renew", ManagerRPC, Update, Credentials, nodes()},
		{"POST /rpc/leave", ManagerRPC, Delete, Sessions, nodes()},
		{"POST /rpc/restart", ManagerRPC, Update, Sessions, nodes()},
		{"POST /rpc/unused-images", ManagerRPC, List, Images, nodes()},
		{"POST /rpc/attach", ManagerRPC, Create, Attachments, nodes()},
		{"POST /rpc/detach", ManagerRPC, Delete, Attachments, nodes()},
		{"POST /rpc/attachments", ManagerRPC, List, Attachments, nodes()},
		{"POST /rpc/lease", ManagerRPC, Update, Volumes, nodes()},
		{"POST /rpc/task-address", ManagerRPC, Update, Tasks, nodes()},
		{"POST /rpc/wake", ManagerRPC, Update, Services, nodes()},
		{"POST /rpc/connect-to-worker", ManagerRPC, Create, Diagnostics, nodes()},
		{"GET /rpc/image/", ManagerRPC, Get, Images, nodes()},
		{"GET /rpc/image-source/", ManagerRPC, Get, Images, nodes()},
		{"POST /rpc/report", ManagerRPC, Update, Sessions, managers()},
		{"POST /rpc/loaded-image", ManagerRPC, Get, Images, nodes()},
		{"POST /rpc/image-owner", ManagerRPC, Update, Images, managers()},
		{"POST /rpc/list-certificate", ManagerRPC, Create, Credentials, managers()},
		{"POST /rpc/refill", ManagerRPC, Update, Cluster, managers()},
		{"GET /rpc/index", ManagerRPC, Get, Cluster, managers()},
		{"GET /rpc/hash", ManagerRPC, Get, Cluster, managers()},
		{"/api/", ManagerRPC, Impersonate, Cluster, managers()},
		{"POST /rpc/doctor", NodeRPC, Create, Diagnostics, managers()},
		{"POST /rpc/doctor/probe", NodeRPC, Create, Diagnostics, managers()},
		{"POST /rpc/managers", NodeRPC, Update, Nodes, managers()},
		{"POST /rpc/addresses", NodeRPC, Update, Nodes, managers()},
		{"POST /rpc/connect-to-manager", NodeRPC, Create, Diagnostics, managers()},
		{"POST /rpc/retire", NodeRPC, Update, Nodes, managers()},
		{"GET /rpc/level", NodeRPC, Get, System, managers()},
		{"GET /rpc/host-networks", NodeRPC, List, Networks, managers()},
		{"GET /rpc/paths", NodeRPC, Get, Networks, managers()},
		{"GET /rpc/images", NodeRPC, List, Images, managers()},
		{"GET /rpc/image-export/", NodeRPC, Get, Images, managers()},
		{"POST /rpc/build", NodeRPC, Create, Images, managers()},
		{"POST /rpc/prepull", NodeRPC, Create, Images, managers()},
		{"GET /rpc/usage/", NodeRPC, Get, Tasks, managers()},
		{"POST /rpc/logs/search", NodeRPC, Get, Logs, managers()},
		{"POST /rpc/logs/delete", NodeRPC, Delete, Logs, managers()},
		{"GET /rpc/ingress", NodeRPC, Get, Services, managers()},
		{"POST /rpc/route-check", NodeRPC, Create, Diagnostics, managers()},
		{"GET /rpc/node-certificate", NodeRPC, Get, Nodes, managers()},
		{"POST /rpc/volumes/", NodeRPC, Update, Volumes, managers()},
		{"POST /rpc/volume-data", NodeRPC, Get, Volumes, nodes()}, // the handler checks the ticket
		{"/rpc/engine/", NodeRPC, Impersonate, Containers, managers()},
	}
}
