package route

func volumeOperationRoutes() []Route {
	return []Route{
		{"POST /shoal/v1/volumes/{id}/move", Leader, Update, Volumes, deployers()},
		{"POST /shoal/v1/volumes/{id}/restore", Leader, Update, Volumes, deployers()},
		{"POST /shoal/v1/volumes/{id}/files", Leader, Exec, Volumes, deployers()},
		{"POST /shoal/v1/volumes/{id}/files/download", Leader, Exec, Volumes, deployers()},
		{"POST /shoal/v1/volumes/{id}/files/restore", Leader, Update, Volumes, deployers()},
		{"POST /shoal/v1/volumes/{id}/promote", Leader, Update, Volumes, deployers()},
		{"POST /shoal/v1/volumes/{id}/clone", Leader, Create, Volumes, deployers()},
		{"POST /shoal/v1/volumes/{id}/snapshots", Leader, Create, Volumes, deployers()},
		{"DELETE /shoal/v1/volumes/{id}/snapshots/{name}", Leader, Delete, Volumes, deployers()},
		{"GET /shoal/v1/volume-snapshots", Leader, List, Volumes, readers()},
		{"POST /shoal/v1/volumes/{id}/backup", Leader, Create, Backups, admins()},
		{"POST /shoal/v1/volume-backups", Leader, Create, Backups, admins()}, // runs restic on a node
		{"POST /shoal/v1/nodes/{id}/drain", Leader, Update, Nodes, admins()},
		{"GET /shoal/v1/volume-operations", Leader, List, Volumes, readers()},
		{"GET /shoal/v1/volume-operations/{id}", Leader, Get, Volumes, readers()},
		{"DELETE /shoal/v1/volume-operations/{id}", Leader, Update, Volumes, deployers()},

		{"GET /shoal/v1/volume-repositories", Leader, List, Backups, admins()},
		{"POST /shoal/v1/volume-repositories", Leader, Create, Backups, admins()},
		{"POST /shoal/v1/volume-repositories/{name}", Leader, Update, Backups, admins()},
		{"DELETE /shoal/v1/volume-repositories/{name}", Leader, Delete, Backups, admins()},
		{"POST /shoal/v1/volume-repositories/{name}/backup", Leader, Create, Backups, admins()},
		{"POST /shoal/v1/volume-repositories/{name}/verify", Leader, Create, Backups, admins()},
		{"GET /shoal/v1/volume-repositories/{name}/recovery", Leader, Get, Credentials, admins()},
		{"POST /shoal/v1/backup-setup/check", Leader, Create, Credentials, admins()},
		{"POST /shoal/v1/backup-setup", Leader, Create, Backups, admins()},
		{"POST /shoal/v1/volume-repositories/{name}/take-over", Leader, Update, Backups, admins()},
		{"POST /shoal/v1/volumes/{id}/verify", Leader, Create, Backups, admins()},
		{"POST /shoal/v1/volume-backups/restore", Leader, Update, Backups, admins()},
		{"POST /shoal/v1/rebuild", Node, Update, Cluster, admins()},
	}
}
