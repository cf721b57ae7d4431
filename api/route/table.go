package route

import "slices"

// All returns the route table.
func All() []Route {
	return slices.Concat(daemonRoutes(), clusterRoutes(), serviceRoutes(), jobRoutes(), releaseRoutes(), valueRoutes(), networkRoutes(), volumeRoutes(), volumeOperationRoutes(), autoscaleRoutes(), usageRoutes(), engineRoutes(), rpcRoutes())
}

func admins() []Role    { return []Role{Local, Client, Manager} }
func local() []Role     { return []Role{Local} }
func managers() []Role  { return []Role{Manager} }
func nodes() []Role     { return []Role{Manager, Worker} }
func anonymous() []Role { return []Role{Anonymous} }

func daemonRoutes() []Route {
	return []Route{
		{"GET /_ping", Node, Get, System, admins()},
		{"GET /version", Node, Get, System, admins()},
		{"GET /info", Node, Get, System, admins()},
		{"GET /shoal/v1/version", Node, Get, System, admins()},
		{"GET /shoal/v1/healthz", Node, Get, System, admins()},
		{"GET /shoal/v1/readyz", Node, Get, System, admins()},
		{"GET /shoal/v1/livez", Node, Get, System, admins()},
		{"GET /shoal/v1/metrics", Node, Get, System, admins()},
		{"GET /shoal/v1/status", Node, Get, System, admins()},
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
		{"GET /shoal/v1/features", Leader, Get, Cluster, admins()},
		{"POST /shoal/v1/features", Leader, Update, Cluster, admins()},
		{"GET /swarm", Leader, Get, Credentials, admins()}, // includes the join tokens
		{"GET /swarm/unlockkey", Leader, Get, Credentials, admins()},
		{"GET /shoal/v1/join-token/{role}", Leader, Create, Credentials, admins()},
		{"POST /shoal/v1/certificates", Leader, Create, Credentials, admins()},
		{"GET /shoal/v1/backup/key", Node, Get, Credentials, admins()},
		{"GET /shoal/v1/backup", Node, Create, Backups, admins()},
		{"GET /shoal/v1/audit", Leader, List, Audit, admins()},
		{"GET /shoal/v1/doctor", Leader, Create, Diagnostics, admins()}, // runs probe containers
		{"GET /shoal/v1/why/{id}", Leader, Get, Diagnostics, admins()},
		{"GET /events", Node, Watch, Events, admins()},
		{"GET /nodes", Leader, List, Nodes, admins()},
		{"GET /nodes/{id}", Leader, Get, Nodes, admins()},
		{"POST /nodes/{id}/update", Leader, Update, Nodes, admins()},
		{"POST /shoal/v1/nodes/{id}/taints", Leader, Update, Nodes, admins()},
		{"DELETE /nodes/{id}", Leader, Delete, Nodes, admins()},
	}
}

func serviceRoutes() []Route {
	return []Route{
		{"GET /services", Leader, List, Services, admins()},
		{"POST /services/create", Leader, Create, Services, admins()},
		{"GET /services/{id}", Leader, Get, Services, admins()},
		{"POST /services/{id}/update", Leader, Update, Services, admins()},
		{"DELETE /services/{id}", Leader, Delete, Services, admins()},
		{"GET /shoal/v1/services/{id}/revisions", Leader, Get, Services, admins()},
		{"POST /shoal/v1/services/{id}/rollback", Leader, Update, Services, admins()},
		{"POST /shoal/v1/services/{id}/pause", Leader, Update, Services, admins()},
		{"POST /shoal/v1/services/{id}/resume", Leader, Update, Services, admins()},
		{"POST /shoal/v1/services/{id}/abort", Leader, Update, Services, admins()},
		{"POST /shoal/v1/services/{id}/rebalance", Leader, Update, Services, admins()},
		{"GET /shoal/v1/rebalance", Leader, List, Services, admins()},
		{"GET /tasks", Leader, List, Tasks, admins()},
		{"GET /tasks/{id}", Leader, Get, Tasks, admins()},
		{"GET /services/{id}/logs", Node, Get, Logs, admins()},
		{"GET /tasks/{id}/logs", Node, Get, Logs, admins()},
		{"GET /shoal/v1/stacks", Leader, List, Stacks, admins()},
		{"GET /shoal/v1/stacks/{name}", Leader, Get, Stacks, admins()},
		{"POST /shoal/v1/stacks/{name}", Leader, Update, Stacks, admins()},
		{"DELETE /shoal/v1/stacks/{name}", Leader, Delete, Stacks, admins()},
		{"GET /shoal/v1/stacks/{name}/revisions", Leader, Get, Stacks, admins()},
		{"POST /shoal/v1/stacks/{name}/rollback", Leader, Update, Stacks, admins()},
	}
}

func valueRoutes() []Route {
	return []Route{
		{"GET /secrets", Leader, List, Secrets, admins()},
		{"POST /secrets/create", Leader, Create, Secrets, admins()},
		{"GET /secrets/{id}", Leader, Get, Secrets, admins()},
		{"POST /secrets/{id}/update", Leader, Update, Secrets, admins()},
		{"DELETE /secrets/{id}", Leader, Delete, Secrets, admins()},
		{"GET /shoal/v1/secrets/{id}/versions", Leader, Get, Secrets, admins()},
		{"POST /shoal/v1/secrets/{id}/set", Leader, Update, Secrets, admins()},
		{"GET /configs", Leader, List, Configs, admins()},
		{"POST /configs/create", Leader, Create, Configs, admins()},
		{"GET /configs/{id}", Leader, Get, Configs, admins()},
		{"POST /configs/{id}/update", Leader, Update, Configs, admins()},
		{"DELETE /configs/{id}", Leader, Delete, Configs, admins()},
		{"GET /shoal/v1/configs/{id}/versions", Leader, Get, Configs, admins()},
		{"POST /shoal/v1/configs/{id}/set", Leader, Update, Configs, admins()},
	}
}

func networkRoutes() []Route {
	return []Route{
		{"GET /networks", Node | Leader, List, Networks, admins()},
		{"POST /networks/create", Node | Leader, Create, Networks, admins()},
		{"POST /networks/prune", Node | Leader, Delete, Networks, admins()},
		{"GET /networks/{id}", Node | Leader, Get, Networks, admins()},
		{"DELETE /networks/{id}", Node | Leader, Delete, Networks, admins()},
		{"POST /networks/{id}/connect", Node, Create, Attachments, admins()},
		{"POST /networks/{id}/disconnect", Node, Delete, Attachments, admins()},
		{"GET /shoal/v1/attachments", Leader, List, Attachments, admins()},
		{"POST /shoal/v1/attachments", Leader, Create, Attachments, admins()},
		{"DELETE /shoal/v1/attachments/{id}", Leader, Delete, Attachments, admins()},
	}
}

func engineRoutes() []Route {
	return []Route{
		{"POST /containers/create", Node, Create, Containers, admins()},
		{"GET /containers/json", Engine, List, Containers, admins()},
		{"GET /containers/{id}/json", Engine, Get, Containers, admins()},
		{"GET /containers/{id}/top", Engine, Get, Containers, admins()},
		{"GET /containers/{id}/stats", Engine, Get, Containers, admins()},
		{"GET /containers/{id}/changes", Engine, Get, Containers, admins()},
		{"POST /containers/{id}/wait", Engine, Watch, Containers, admins()},
		{"POST /containers/{id}/kill", Engine, Update, Containers, admins()},
		{"GET /containers/{id}/archive", Engine, Exec, Containers, admins()},
		{"PUT /containers/{id}/archive", Engine, Exec, Containers, admins()},
		{"POST /containers/{id}/attach", Engine, Exec, Containers, admins()},
		{"POST /containers/{id}/resize", Engine, Exec, Containers, admins()},
		{"POST /containers/{id}/exec", Engine, Exec, Containers, admins()},
		{"GET /exec/{id}/json", Engine, Exec, Containers, admins()},
		{"POST /exec/{id}/start", Engine, Exec, Containers, admins()},
		{"POST /exec/{id}/resize", Engine, Exec, Containers, admins()},
		{"POST /shoal/v1/forward/{container}", Node, Exec, Containers, admins()},
		{"GET /containers/{id}/logs", Engine, Get, Logs, admins()},
		{"GET /volumes", Node, List, Volumes, admins()},
		{"POST /volumes/create", Node, Create, Volumes, admins()},
		{"GET /volumes/{name}", Node, Get, Volumes, admins()},
		{"PUT /volumes/{name}", Node, Update, Volumes, admins()},
		{"DELETE /volumes/{name}", Node, Delete, Volumes, admins()},
		{"GET /distribution/", Node, Get, Images, admins()},
		{"/", Node, Proxy, DockerEngine, admins()}, // the rest of the Engine API
	}
}

func rpcRoutes() []Route {
	return []Route{
		{"/join", Join, Create, Nodes, anonymous()},        // the handler checks the join token
		{"/renew", Join, Update, Credentials, anonymous()}, // the handler checks the expired certificate
		{"POST /session", ManagerRPC, Create, Sessions, nodes()},
		{"POST /renew", ManagerRPC, Update, Credentials, nodes()},
		{"POST /rpc/leave", ManagerRPC, Delete, Sessions, nodes()},
		{"POST /rpc/attach", ManagerRPC, Create, Attachments, nodes()},
		{"POST /rpc/detach", ManagerRPC, Delete, Attachments, nodes()},
		{"POST /rpc/attachments", ManagerRPC, List, Attachments, nodes()},
		{"POST /rpc/wake", ManagerRPC, Update, Services, nodes()},
		{"GET /rpc/image/", ManagerRPC, Get, Images, nodes()},
		{"POST /rpc/report", ManagerRPC, Update, Sessions, managers()},
		{"POST /rpc/refill", ManagerRPC, Update, Cluster, managers()},
		{"GET /rpc/hash", ManagerRPC, Get, Cluster, managers()},
		{"/api/", ManagerRPC, Impersonate, Cluster, managers()},
		{"POST /rpc/doctor", NodeRPC, Create, Diagnostics, managers()},
		{"POST /rpc/doctor/probe", NodeRPC, Create, Diagnostics, managers()},
		{"POST /rpc/managers", NodeRPC, Update, Nodes, managers()},
		{"POST /rpc/retire", NodeRPC, Update, Nodes, managers()},
		{"GET /rpc/level", NodeRPC, Get, System, managers()},
		{"GET /rpc/host-networks", NodeRPC, List, Networks, managers()},
		{"GET /rpc/usage/", NodeRPC, Get, Tasks, managers()},
		{"POST /rpc/volumes/", NodeRPC, Update, Volumes, managers()},
		{"POST /rpc/volume-data", NodeRPC, Get, Volumes, nodes()}, // the handler checks the ticket
		{"/rpc/engine/", NodeRPC, Impersonate, Containers, managers()},
	}
}
