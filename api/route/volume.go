package route

func volumeRoutes() []Route {
	return []Route{
		{"GET /shoal/v1/volumes", Leader, List, Volumes, admins()},
		{"POST /shoal/v1/volumes", Leader, Create, Volumes, admins()},
		{"GET /shoal/v1/volumes/{id}", Leader, Get, Volumes, admins()},
		{"DELETE /shoal/v1/volumes/{id}", Leader, Delete, Volumes, admins()},
		{"POST /shoal/v1/volumes/{id}/resize", Leader, Update, Volumes, admins()},
		{"POST /shoal/v1/volumes/{id}/rebind", Leader, Update, Volumes, admins()},
		{"POST /shoal/v1/volumes/{id}/undelete", Leader, Update, Volumes, admins()},
		{"GET /shoal/v1/volume-claims", Leader, List, Volumes, admins()},
		{"POST /shoal/v1/volume-claims", Leader, Create, Volumes, admins()},
		{"GET /shoal/v1/volume-claims/{id}", Leader, Get, Volumes, admins()},
		{"POST /shoal/v1/volume-claims/{id}", Leader, Update, Volumes, admins()},
		{"DELETE /shoal/v1/volume-claims/{id}", Leader, Delete, Volumes, admins()},
		{"GET /shoal/v1/volume-classes", Leader, List, VolumeClasses, admins()},
		{"POST /shoal/v1/volume-classes", Leader, Create, VolumeClasses, admins()},
		{"POST /shoal/v1/volume-classes/{id}", Leader, Update, VolumeClasses, admins()},
		{"DELETE /shoal/v1/volume-classes/{id}", Leader, Delete, VolumeClasses, admins()},
		{"GET /shoal/v1/volume-settings", Leader, Get, Cluster, admins()},
		{"POST /shoal/v1/volume-settings", Leader, Update, Cluster, admins()},
	}
}
