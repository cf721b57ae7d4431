// Package problem decides what is a problem of the cluster. It owns state.Problem and state.EndedProblem.
//
// Each kind has a function that finds its conditions. A condition becomes a problem once it has outlasted
// its grace period. A function that cannot tell whether an object is well returns the condition as
// unknown, which keeps its problem open. The CLI, the dashboard, notifications and metrics all show this list.
package problem

import (
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/manager/controller"
	"shoal/manager/controller/gitsource"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// kind is one kind of problem.
type kind struct {
	name notify.Kind
	// find is pure, and runs every few seconds.
	find     func(facts) []condition
	severity notify.Severity
	// state is the text of a badge, and check the line of "shoal status".
	state, check string
	// messageDelay is how long a listed problem waits for a notification, because a retry often ends it.
	messageDelay time.Duration
}

// clusterKinds are those that the leader finds. Of two conditions with the same key, the earlier one counts.
func clusterKinds() []kind {
	const critical, warning = notify.Critical, notify.Warning
	return []kind{
		{name: notify.NodeDown, find: downNodes, severity: critical, state: "down", check: "nodes"},
		{name: notify.ManagerFailing, find: failingManagers, severity: warning, state: "failing", check: "nodes"},
		{name: notify.ManagerFailing, find: divergedManagers, severity: warning, state: "failing", check: "nodes"},
		{name: notify.DiskFull, find: fullDisks, severity: warning, state: "nearly full", check: "nodes"},
		{name: notify.PathBroken, find: brokenPaths, severity: critical, state: "network broken", check: "nodes"},
		{name: notify.IngressFailing, find: failingProxies, severity: warning, state: "proxy failing", check: "routes"},
		{name: notify.ServiceCrashing, find: crashingServices, severity: critical, state: "crashing", check: "services"},
		{name: notify.ServiceDown, find: downServices, severity: critical, state: "down", check: "services"},
		{name: notify.ServiceDegraded, find: degradedServices, severity: warning, state: "degraded", check: "services"},
		{name: notify.ServiceExited, find: exitedServices, severity: warning, state: "exited", check: "services"},
		{name: notify.OutOfMemory, find: killedProcesses, severity: warning, state: "out of memory", check: "services"},
		{name: notify.LeaseExpired, find: fencedServices, severity: critical, state: "lease expired", check: "services"},
		{name: notify.DeployFailed, find: refusedCommits, severity: warning, state: "deploy failed", check: "deploys"},
		{name: notify.DeployFailed, find: failedClones, severity: warning, state: "clone failed", check: "deploys"},
		{name: notify.DeployFailed, find: failedDeploys, severity: warning, state: "deploy failed", check: "deploys"},
		{name: notify.DeployFailed, find: failedRehearsals, severity: warning, state: "rehearsal failed", check: "deploys"},
		{name: notify.RollbackFailed, find: failedRollbacks, severity: critical, state: "rollback failed", check: "deploys"},
		{name: notify.DeployRegressed, find: regressedUpdates, severity: critical, state: "update went bad", check: "deploys"},
		{name: notify.WaitOverdue, find: overdueWaits, severity: warning, state: "overdue", check: "waits"},
		{name: notify.GitFailing, find: failingSources, severity: warning, state: "not following Git", check: "deploys"},
		{name: notify.JobFailed, find: failedJobs, severity: warning, state: "last run failed", check: "jobs"},
		{name: notify.JobBlocked, find: blockedJobs, severity: warning, state: "cannot start", check: "jobs"},
		{
			name: notify.AutoscalerFailing, find: failingAutoscalers, severity: warning, state: "cannot scale", check: "autoscaling",
			messageDelay: retryTime,
		},
		{name: notify.RouteFailing, find: failingRoutes, severity: critical, state: "route failing", check: "routes"},
		{name: notify.RouteFailing, find: refusedRoutes, severity: warning, state: "route refused", check: "routes"},
		{name: notify.RouteDegraded, find: degradedRoutes, severity: warning, state: "more errors", check: "routes"},
		{name: notify.PortExposed, find: exposedDatabases, severity: warning, state: "public database", check: "services"},
		{name: notify.PortExposed, find: unenforcedPolicies, severity: warning, state: "policy not enforced", check: "services"},
		{name: notify.CertificateExpiring, find: badCertificates, severity: warning, state: "certificate", check: "routes"},
		{name: notify.CertificateExpiring, find: overdueNodeCertificates, severity: warning, state: "certificate"},
		{name: notify.TwoWriters, find: secondWriters, severity: critical, state: "two writers", check: "volumes"},
		{name: notify.VolumeUnavailable, find: unavailableVolumes, severity: critical, state: "unavailable", check: "volumes"},
		{name: notify.VolumeUnavailable, find: stuckDisks, severity: warning, state: "disk failing", check: "volumes"},
		{name: notify.VolumeUnavailable, find: abandonedDisks, severity: warning, state: "disk not released", check: "volumes"},
		{name: notify.VolumeUnavailable, find: pastDiskFaults, severity: warning},
		{name: notify.VolumeSplit, find: splitVolumes, severity: warning, state: "separate copies", check: "volumes"},
		{name: notify.VolumePaused, find: longPauses, severity: warning, state: "long pauses", check: "volumes"},
		{name: notify.SnapshotFailed, find: failedCopies, severity: warning, state: "snapshots failing", check: "volumes", messageDelay: retryTime},
		{name: notify.BackupFailed, find: failedBackups, severity: warning, state: "backups failing", check: "backups", messageDelay: retryTime},
		{name: notify.BackupMissing, find: missingBackups, severity: notify.Info, state: "no backup", check: "backups"},
		{name: notify.FailoverImpossible, find: impossibleFailovers, severity: warning, state: "cannot fail over", check: "volumes"},
		{name: notify.VolumeFailedOver, find: pastFailovers, severity: warning},
		{name: notify.ClusterRestored, find: pastRestore, severity: warning},
		{name: notify.AccessUnconfirmed, find: unconfirmedAccess, severity: warning, state: "unconfirmed", check: "access"},
		{name: notify.QuotaExceeded, find: exceededQuotas, severity: warning, state: "exceeded", check: "quotas"},
		{name: notify.RegistryFailing, find: failingLogins, severity: warning, state: "login failing", check: "registries"},
		{name: notify.ImageFailing, find: failingTags, severity: warning, state: "no image updates", check: "registries"},
		{name: notify.ImageAvailable, find: availableImages, severity: warning},
		{name: notify.ImageUpdated, find: updatedImages, severity: warning},
		{name: notify.ControllerFailing, find: failingControllers, severity: warning, state: "failing", check: "controllers"},
		{name: notify.DestinationFailing, find: failingDestinations, severity: warning, state: "failing", check: "notifications"},
	}
}

// quorumKinds are those that each manager finds for itself, because they mean that there is no leader.
func quorumKinds() []kind {
	return []kind{
		{name: notify.QuorumLost, find: lostQuorum, severity: notify.Critical, state: "no leader", check: "quorum", messageDelay: quorumMessageDelay},
		{name: notify.LeaseExpired, find: expiredLeases, severity: notify.Critical, state: "lease expired", messageDelay: quorumMessageDelay},
	}
}

// retryTime leaves time to repeat an attempt, such as a backup.
const retryTime = 5 * time.Minute

// facts are what is known in one round.
type facts struct {
	view *state.View
	now  time.Time

	samples      *samples
	peers        []query.Peer
	failures     []controller.Failure
	stateDiffers map[string]bool // by node ID; absent: not compared
	gitContacts  *gitsource.Contacts

	quorum quorumFacts
}

// condition is something that is wrong at the moment, or may be.
type condition struct {
	// key becomes the ID of the problem. Destinations store it, so the keys of released kinds must stay.
	key string
	// unknown keeps a problem from ending, but does not start one. It needs only a key.
	unknown bool

	object              api.ProblemObject
	stack               string
	summary, cause, fix string
	// state overrides that of the kind.
	state string
	// variant identifies the cause and the version, without spaces or figures that change. A new one is announced again.
	variant string
	// explain adds what "shoal why" says of the object.
	explain bool
	// critical overrides the severity of the kind, and also its delay for messages.
	critical bool
	// grace is how long the condition must last to become a problem.
	grace time.Duration
	// since is when it began, if that was before it was found. A new leader counts that time toward the grace period.
	since time.Time
	// at is set for a single occurrence, such as a deploy. A later one is a new problem.
	at time.Time
	// notice means that it has no end. It is sent to destinations, but not listed.
	notice bool
}

func unknown(key string) condition { return condition{key: key, unknown: true} }
