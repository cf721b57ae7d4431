package route

import (
	"shoal/api/appspec"
	"shoal/api/stackspec"
)

func releaseOperations() map[string]operation {
	return map[string]operation{
		"GET /releases":                                   {id: "ReleaseList", summary: "List releases", out: []appspec.Release{}},
		"GET /releases/{name}":                            {id: "ReleaseInspect", summary: "Inspect a release and its operation", out: appspec.Release{}},
		"GET /releases/{name}/drift":                      {id: "ReleaseDrift", summary: "Plan the reversal of changes made by hand", out: stackspec.Plan{}},
		"GET /releases/{name}/lookup":                     {id: "ReleaseLookup", summary: "Read the secrets and configs that a release rendered", out: appspec.Lookup{}},
		"GET /releases/{name}/revisions/{number}":         {id: "ReleaseContent", summary: "Read the values and objects of a revision", out: appspec.Content{}},
		"GET /releases/{name}/revisions/{number}/details": {id: "ReleaseDetails", summary: "Show masked notes and the state of the services", out: appspec.Details{}},
		"POST /releases/{name}":                           {id: "ReleaseDeploy", summary: "Install or upgrade a release", in: appspec.Deploy{}, out: appspec.Result{}},
		"POST /releases/{name}/rollback":                  {id: "ReleaseRollback", summary: "Roll back a release", in: appspec.Rollback{}, out: appspec.Result{}},
		"POST /releases/{name}/test":                      {id: "ReleaseTest", summary: "Run the tests of a release", in: appspec.Test{}, out: appspec.Result{}},
		"POST /releases/{name}/cancel":                    {id: "ReleaseCancel", summary: "Cancel the operation in progress"},
		"POST /releases/{name}/uninstall":                 {id: "ReleaseUninstall", summary: "Uninstall a release", in: appspec.Uninstall{}, out: appspec.Result{}},
	}
}
