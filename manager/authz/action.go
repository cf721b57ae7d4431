package authz

import (
	"cmp"
	"path"

	"shoal/api/route"
)

// action describes a request in the words of the command line.
func action(rt route.Route, requested string) string {
	if rt.Resource == route.DockerEngine && requested == "/build" {
		return "build images on a node"
	}
	// Most routes that are not a plain read or write end in the name of what they do.
	named := map[string]string{
		"doctor": "run doctor", "preflight": "run preflight checks", "metrics": "read metrics", "audit": "read the audit log",
		"init": "create a cluster", "join": "join a cluster", "leave": "leave the cluster", "unlock": "unlock the cluster",
		"recover": "recover the cluster", "features": "finalize an upgrade", "swarm": "read the cluster's settings and join tokens",
		"{role}": "read join tokens", "unlockkey": "read the unlock key", "key": "read the backup key", "certificates": "issue certificates",
		"drain": "drain nodes", "prune": "prune " + string(rt.Resource), "rollback": "roll back " + string(rt.Resource),
		"restore": "restore backups or snapshots", "rebind": "rebind volumes", "volumes": "register volumes", "runs": "run jobs",
		"exec": "run commands in containers", "archive": "copy files to or from containers", "{container}": "forward ports",
		"top": "list the processes of containers", "kill": "kill containers", "upload": "upload images", "run": "run one-off tasks",
		"connect": "connect containers to networks", "disconnect": "disconnect containers from networks",
		"providers": "manage providers", "rules": "manage providers", "{rule}": "manage providers", "volume-backups": "read backup repositories",
		"files": "list the files of backups or snapshots", "download": "download the files of backups or snapshots",
		"recovery": "read the recovery file", "backup-setup": "set up backups", "check": "set up backups",
	}
	verbs := map[route.Verb]string{route.Get: "read", route.Update: "change", route.Delete: "remove", route.Exec: "access", route.Proxy: "use"}
	if rt.Resource == route.Stacks {
		verbs[route.Update] = "deploy or plan"
	}
	nouns := map[route.Resource]string{
		route.Attachments: "network attachments", route.Cluster: "the cluster's settings", route.Credentials: "tokens and certificates",
		route.DockerEngine: "a node's Docker Engine", route.ReleaseValues: "the values of releases", route.StackInputs: "the variables of stacks",
		route.VolumeClasses: "volume classes",
	}
	return cmp.Or(named[path.Base(rt.Pattern)], cmp.Or(verbs[rt.Verb], string(rt.Verb))+" "+cmp.Or(nouns[rt.Resource], string(rt.Resource)))
}
