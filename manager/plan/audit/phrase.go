package audit

import (
	"path"
	"strings"

	"shoal/api/timeline"
	"shoal/raftstore/state"
)

// phrase words the requests of one route.
type phrase struct {
	// call is a pattern for path.Match, without "/shoal/v1". Its first star is the object.
	call string
	// text has %s for the name of the object, which is of kind.
	text string
	kind state.Kind
	// topic is set if those who may read the object's stack may read the text too.
	topic timeline.Kind
}

const (
	change  = timeline.Change
	service = state.KindService
	volume  = state.KindPersistentVolume
)

//nolint:gochecknoglobals // a constant table
var phrases = []phrase{
	{"POST /services/create", "created service %s", service, change},
	{"POST /services/*/update", "updated service %s", service, change},
	{"DELETE /services/*", "removed service %s", service, change},
	{"POST /services/*/rollback", "rolled back service %s", service, timeline.Rollback},
	{"POST /services/*/run", "started a one-off task of service %s", service, timeline.Job},
	{"POST /services/*/heartbeat", "attached to the one-off task %s", service, ""},
	{"POST /services/*/pause", "paused the update of service %s", service, change},
	{"POST /services/*/resume", "resumed the update of service %s", service, change},
	{"POST /services/*/abort", "aborted the update of service %s", service, timeline.Rollback},
	{"POST /services/*/promote", "promoted the update of service %s", service, change},
	{"POST /services/*/rebalance", "rebalanced service %s", service, change},
	{"POST /autoscalers/*", "set the autoscaling policy of service %s", service, timeline.Scale},
	{"DELETE /autoscalers/*", "removed the autoscaling policy of service %s", service, timeline.Scale},
	{"POST /autoscalers/*/pause", "paused the autoscaling of service %s", service, timeline.Scale},
	{"POST /autoscalers/*/resume", "resumed the autoscaling of service %s", service, timeline.Scale},
	{"POST /jobs/*/runs", "started a run of job %s", service, timeline.Job},
	{"POST /jobs/*/stop", "stopped job %s", service, timeline.Job},
	{"POST /jobs/*/pause", "paused the schedule of job %s", service, change},
	{"POST /jobs/*/resume", "resumed the schedule of job %s", service, change},
	{"POST /routes/*/maintenance", "started the maintenance of %s", "", change},
	{"DELETE /routes/*/maintenance", "ended the maintenance of %s", "", change},

	{"POST /stacks/*", "deployed stack %s", state.KindStack, timeline.Deploy},
	{"DELETE /stacks/*", "removed stack %s", state.KindStack, change},
	{"POST /stacks/*/rollback", "rolled back stack %s", state.KindStack, timeline.Rollback},
	{"POST /stacks/*/promote", "promoted the updates of stack %s", state.KindStack, change},
	{"POST /stacks/*/abort", "aborted the updates of stack %s", state.KindStack, change},
	{"POST /stacks/*/clone", "cloned a stack as %s", state.KindStack, change},
	{"POST /stacks/*/open", "opened the outbound network of stack %s", state.KindStack, change},
	{"DELETE /stacks/*/rehearsals/*", "cancelled a rehearsal of stack %s", state.KindStack, change},
	{"POST /stacks/*/stop", "stopped stack %s", state.KindStack, change},
	{"POST /stacks/*/start", "started stack %s", state.KindStack, change},
	{"POST /releases/*", "started to deploy release %s", state.KindRelease, change},
	{"POST /releases/*/rollback", "started to roll back release %s", state.KindRelease, change},
	{"POST /releases/*/test", "started the tests of release %s", state.KindRelease, timeline.Job},
	{"POST /releases/*/cancel", "cancelled the operation of release %s", state.KindRelease, change},
	{"POST /releases/*/uninstall", "uninstalled release %s", state.KindRelease, change},
	{"POST /git-sources", "added a Git source to stack %s", state.KindGitSource, change},
	{"POST /git-sources/*", "changed the Git source of stack %s", state.KindGitSource, change},
	{"DELETE /git-sources/*", "removed the Git source of stack %s", state.KindGitSource, change},
	{"POST /git-sources/*/rebuild", "requested new base images for the Git source of stack %s", state.KindGitSource, change},
	{"POST /git-sources/*/sync", "requested a sync of the Git source of stack %s", state.KindGitSource, change},
	{"POST /git-sources/*/pause", "paused the Git source of stack %s", state.KindGitSource, change},
	{"POST /git-sources/*/resume", "resumed the Git source of stack %s", state.KindGitSource, change},
	{"POST /git-sources/*/report", "reported the status of the Git source of stack %s", state.KindGitSource, ""},

	{"POST /secrets/create", "created secret %s", state.KindSecret, ""},
	{"POST /secrets/*/update", "changed the labels of secret %s", state.KindSecret, ""},
	{"POST /secrets/*/set", "set secret %s", state.KindSecret, change},
	{"DELETE /secrets/*", "removed secret %s", state.KindSecret, ""},
	{"POST /configs/create", "created config %s", state.KindConfig, ""},
	{"POST /configs/*/update", "changed the labels of config %s", state.KindConfig, ""},
	{"POST /configs/*/set", "set config %s", state.KindConfig, change},
	{"DELETE /configs/*", "removed config %s", state.KindConfig, ""},
	{"POST /networks/create", "created network %s", state.KindNetwork, ""},
	{"POST /networks/prune", "pruned the networks", "", ""},
	{"DELETE /networks/*", "removed network %s", state.KindNetwork, ""},
	{"POST /attachments", "connected a container to a network", "", ""},
	{"DELETE /attachments/*", "disconnected a container from a network", "", ""},

	{"POST /volumes", "registered volume %s", volume, ""},
	{"DELETE /volumes/*", "removed volume %s", volume, change},
	{"POST /volumes/*/resize", "resized volume %s", volume, change},
	{"POST /volumes/*/rebind", "rebound volume %s", volume, change},
	{"POST /volumes/*/undelete", "took volume %s out of the trash", volume, change},
	{"POST /volumes/*/move", "started to move volume %s", volume, timeline.Volume},
	{"POST /volumes/*/restore", "started to restore volume %s", volume, timeline.Volume},
	{"POST /volumes/*/files/restore", "started to restore files of volume %s", volume, timeline.Volume},
	{"POST /volumes/*/promote", "started to promote the standby of volume %s", volume, timeline.Volume},
	{"POST /volumes/*/clone", "started to clone volume %s", volume, ""},
	{"POST /volumes/*/snapshots", "started a snapshot of volume %s", volume, timeline.Backup},
	{"DELETE /volumes/*/snapshots/*", "removed a snapshot of volume %s", volume, change},
	{"POST /volumes/*/backup", "started a backup of volume %s", volume, timeline.Backup},
	{"POST /volumes/*/verify", "started to verify a backup of volume %s", volume, timeline.Backup},
	{"DELETE /volume-operations/*", "cancelled volume operation %s", "", ""},
	{"POST /volume-claims", "created volume %s", state.KindVolumeClaim, change},
	{"POST /volume-claims/*", "changed volume %s", state.KindVolumeClaim, change},
	{"DELETE /volume-claims/*", "removed volume %s", state.KindVolumeClaim, change},
	{"POST /volume-classes", "created volume class %s", state.KindVolumeClass, ""},
	{"POST /volume-classes/*", "changed volume class %s", state.KindVolumeClass, ""},
	{"DELETE /volume-classes/*", "removed volume class %s", state.KindVolumeClass, ""},
	{"POST /volume-settings", "changed the cluster's settings for volumes", "", ""},
	{"POST /volume-backups/restore", "started to restore volumes from a repository", "", ""},
	{"POST /backup-setup", "set up backups", "", ""},
	{"POST /volume-repositories", "added backup repository %s", state.KindBackupRepository, ""},
	{"POST /volume-repositories/*", "changed backup repository %s", state.KindBackupRepository, ""},
	{"DELETE /volume-repositories/*", "removed backup repository %s", state.KindBackupRepository, ""},
	{"POST /volume-repositories/*/backup", "started a backup of the cluster to repository %s", state.KindBackupRepository, ""},
	{"POST /volume-repositories/*/take-over", "took over backup repository %s", state.KindBackupRepository, ""},
	{"POST /volume-repositories/*/verify", "started to verify repository %s", state.KindBackupRepository, ""},

	{"POST /join", "joined node %s", state.KindNode, ""},
	{"POST /renew", "renewed the certificate of node %s", state.KindNode, ""},
	{"POST /nodes/*/update", "updated node %s", state.KindNode, change},
	{"POST /nodes/*/down-after", "changed when node %s counts as down", state.KindNode, ""},
	{"POST /nodes/*/taints", "changed the taints of node %s", state.KindNode, ""},
	{"POST /nodes/*/maintenance", "changed the maintenance of node %s", state.KindNode, change},
	{"POST /nodes/*/drain", "started to drain node %s with its volumes", state.KindNode, change},
	{"DELETE /nodes/*", "removed node %s", state.KindNode, change},
	{"POST /swarm/update", "changed the cluster's settings", "", ""},
	{"POST /features", "finalized an upgrade", "", ""},
	{"POST /route-settings", "changed the cluster's settings for routes", "", ""},
	{"POST /quotas", "set quota %s", state.KindQuota, ""},
	{"DELETE /quotas/*", "removed quota %s", state.KindQuota, ""},
	{"POST /destinations", "added notification destination %s", state.KindDestination, ""},
	{"DELETE /destinations/*", "removed notification destination %s", state.KindDestination, ""},

	{"POST /certificates", "issued certificate %s", state.KindCredential, ""},
	{"POST /tokens", "created credential %s", state.KindCredential, ""},
	{"DELETE /tokens", "revoked credentials", "", ""},
	{"POST /tokens/*", "changed credential %s", state.KindCredential, ""},
	{"DELETE /tokens/*", "revoked credential %s", state.KindCredential, ""},
	{"POST /token-confirmation", "confirmed the credentials after a restore", "", ""},
	{"POST /registries/*", "stored the login for registry %s", state.KindRegistryLogin, ""},
	{"DELETE /registries/*", "removed the login for registry %s", state.KindRegistryLogin, ""},
	{"POST /providers", "added provider %s", state.KindProvider, ""},
	{"POST /providers/*", "changed provider %s", state.KindProvider, ""},
	{"DELETE /providers/*", "removed provider %s", state.KindProvider, ""},
	{"POST /providers/*/rules", "added a rule to provider %s", state.KindProvider, ""},
	{"DELETE /providers/*/rules/*", "removed a rule from provider %s", state.KindProvider, ""},
	{"POST /login", "logged in", "", ""},
	{"DELETE /login", "logged out", "", ""},
}

// phraseOf returns the phrase of a call, and the ID or name in its path.
func phraseOf(call string) (_ phrase, ref string, found bool) {
	call = strings.Replace(call, " /shoal/v1/", " /", 1)
	for _, p := range phrases {
		if matches, _ := path.Match(p.call, call); !matches { // the patterns are valid
			continue
		}
		if star := strings.IndexByte(p.call, '*'); star >= 0 {
			ref, _, _ = strings.Cut(call[star:], "/")
		}
		return p, ref, true
	}
	return phrase{}, "", false
}
