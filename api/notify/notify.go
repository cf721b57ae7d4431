// Package notify declares notifications and their destinations.
package notify

import "time"

// Kind classifies a problem.
type Kind string

// The kinds.
const (
	NodeDown            Kind = "node.down"
	QuorumLost          Kind = "quorum.lost"
	ServiceDown         Kind = "service.down"
	ServiceCrashing     Kind = "service.crashing"
	DeployFailed        Kind = "deploy.failed"
	JobFailed           Kind = "job.failed"
	CertificateExpiring Kind = "certificate.expiring"
	DiskFull            Kind = "disk.full"
	BackupFailed        Kind = "backup.failed"
	FailoverImpossible  Kind = "failover.impossible"
	VolumeFailedOver    Kind = "volume.failed_over"

	ClusterRestored    Kind = "cluster.restored"
	ManagerFailing     Kind = "manager.failing"
	ControllerFailing  Kind = "controller.failing"
	DestinationFailing Kind = "destination.failing"
	IngressFailing     Kind = "ingress.failing"
	RouteFailing       Kind = "route.failing"
	ServiceDegraded    Kind = "service.degraded"
	ServiceExited      Kind = "service.exited"
	LeaseExpired       Kind = "lease.expired"
	JobBlocked         Kind = "job.blocked"
	AutoscalerFailing  Kind = "autoscaler.failing"
	VolumeUnavailable  Kind = "volume.unavailable"
	VolumePaused       Kind = "volume.paused"
	SnapshotFailed     Kind = "snapshot.failed"
	PathBroken         Kind = "network.broken"
	GitFailing         Kind = "git.failing"

	DeployRegressed   Kind = "deploy.regressed"
	RollbackFailed    Kind = "rollback.failed"
	WaitOverdue       Kind = "wait.overdue"
	OutOfMemory       Kind = "service.out_of_memory"
	RouteDegraded     Kind = "route.degraded"
	PortExposed       Kind = "port.exposed"
	TwoWriters        Kind = "volume.two_writers"
	VolumeSplit       Kind = "volume.split"
	AccessUnconfirmed Kind = "access.unconfirmed"
	QuotaExceeded     Kind = "quota.exceeded"
	BackupMissing     Kind = "backup.missing"
	RegistryFailing   Kind = "registry.failing"
	ImageFailing      Kind = "image.failing"
	ImageAvailable    Kind = "image.available"
	ImageUpdated      Kind = "image.updated"
)

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // something does not work, or data is lost
	Warning  Severity = "warning"  // it can wait for working hours
	Info     Severity = "info"     // it is listed, but sends no message and changes no exit code
)

// Status says whether a problem lasts.
type Status string

// The statuses.
const (
	Firing   Status = "firing"
	Resolved Status = "resolved"
	Notice   Status = "notice" // it happened once, and has no end
)

// Problem is one item of a message. It never contains a container's log.
type Problem struct {
	Kind   Kind   `json:"kind"`
	Status Status `json:"status"`
	// Name is that of the node, service, stack, volume or host.
	Name      string    `json:"name"`
	Summary   string    `json:"summary"`
	Cause     string    `json:"cause,omitempty"`
	Fix       string    `json:"fix,omitempty"`
	StartedAt time.Time `json:"startedAt"`
	EndedAt   time.Time `json:"endedAt,omitzero"`
	Severity  Severity  `json:"severity,omitempty"`
	Stack     string    `json:"stack,omitempty"`
}

// The types of messages.
const (
	ProblemsMessage = "shoal.problems"
	TestMessage     = "shoal.test"
)

// Message is the body of a webhook, in the shape that Standard Webhooks recommends.
type Message struct {
	// ID stays the same when the message is sent again.
	ID        string    `json:"id"`
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	Data      Data      `json:"data"`
}

// Data is the content of a message.
type Data struct {
	ClusterID   string    `json:"clusterId"`
	Destination string    `json:"destination"`
	Problems    []Problem `json:"problems,omitempty"`
}
