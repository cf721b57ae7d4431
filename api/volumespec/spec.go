// Package volumespec declares volume classes, claims, volumes and the operations on
// them, as managers store them and /shoal/v1 serves them. Sizes are in bytes.
package volumespec

import (
	"strconv"
	"time"
)

// Storage is a driver with its parameters.
type Storage struct {
	Driver Driver
	// Path is the parent directory of volumes, or the export of an NFS server. It is
	// optional for Directory and XFS, which default to the engine's data root.
	Path    string            `json:",omitempty"`
	Server  string            `json:",omitempty"` // NFS
	Plugin  string            `json:",omitempty"`
	Options map[string]string `json:",omitempty"` // NFS mount options, plugin options, or CSI parameters
}

// Reclaim is what happens to a volume when its claim is removed.
type Reclaim string

// The reclaim policies.
const (
	ReclaimKeep   Reclaim = "keep" // the default
	ReclaimTrash  Reclaim = "trash"
	ReclaimDelete Reclaim = "delete"
)

// DefaultClass is the built-in class: a directory on the task's node.
const DefaultClass = "local"

// TrashTime is how long removed volumes can be undeleted, unless their class sets it.
const TrashTime = 72 * time.Hour

// Class describes how volumes are provisioned. Changes affect only new volumes.
type Class struct {
	Name string
	Storage
	Constraints []string      `json:",omitempty"` // placement constraints for eligible nodes
	Reclaim     Reclaim       `json:",omitempty"`
	TrashTime   time.Duration `json:",omitempty"`
	Default     bool          `json:",omitempty"` // used by claims that name no class
	// Fence allows failover on shared storage. It also applies to existing volumes.
	Fence Fence `json:",omitempty"`

	// These are for the driver CSI. Secret names a secret with NAME=VALUE lines, which every call gets.
	// MountOptions and SnapshotClass also apply to existing volumes.
	Secret       string   `json:",omitempty"`
	FSType       string   `json:",omitempty"`
	MountOptions []string `json:",omitempty"`
	// SnapshotClass stores snapshots and the temporary copies of backups. Unset, it is DefaultClass.
	SnapshotClass string `json:",omitempty"`
}

// Access limits which tasks may mount a volume at the same time.
type Access string

// The access modes. The last three require a driver that is not local.
const (
	SingleWriter Access = "single-writer" // one task
	SingleNode   Access = "node"          // any tasks on one node; the default
	OneWriter    Access = "one-writer"    // one writing task, and readers anywhere
	Many         Access = "many"
	ReadOnly     Access = "read-only"
)

// IsMultiNode reports whether tasks on several nodes may mount the volume.
func (a Access) IsMultiNode() bool { return a != SingleWriter && a != SingleNode }

// Values of the string fields of Claim. The first of each group is the default.
const (
	PerService = "service"
	PerReplica = "replica"

	Wait  = "wait" // OnNodeLoss; unset, the cluster's default applies
	Empty = "empty"

	Keep   = "keep" // OnScaleDown and OnDelete
	Delete = "delete"

	Active = "active" // Availability, as for Docker's cluster volumes
	Pause  = "pause"
	Drain  = "drain"
)

// Labels of a plain volume's mount, which the stock docker CLI can set too. On a container, LabelShareable
// applies to all its volumes, and LabelOnNodeLoss to its anonymous volumes and host directories.
const (
	LabelOnNodeLoss = "shoal.volume.on-node-loss" // Wait or Empty
	LabelShareable  = "shoal.volume.shareable"    // "true": any tasks may write at once
)

// LabelBackup with the value "false", on a claim or a mount, keeps a volume out of all backups but those of its own
// policy. On a container, it applies to its anonymous volumes and host directories.
const LabelBackup = "shoal.volume.backup"

// TurnsBackupsOff reports whether labels have LabelBackup with a false value.
func TurnsBackupsOff(labels map[string]string) bool {
	isOn, err := strconv.ParseBool(labels[LabelBackup])
	return err == nil && !isOn
}

// LabelSnapshot with the value "false", on a claim, a mount or a container, turns off the snapshots before changes.
const LabelSnapshot = "shoal.volume.deploy-snapshot"

// Claim requests storage. A mount whose source is Name uses it.
type Claim struct {
	Name        string
	Labels      map[string]string `json:",omitempty"`
	Size        int64             `json:",omitempty"`
	Class       string            `json:",omitempty"`
	Access      Access            `json:",omitempty"`
	Per         string            `json:",omitempty"`
	Owner       string            `json:",omitempty"` // UID[:GID] of a new volume's root
	OnNodeLoss  string            `json:",omitempty"`
	OnScaleDown string            `json:",omitempty"`
	OnDelete    string            `json:",omitempty"`
	// Group and Availability are those of Docker's cluster volumes.
	Group        string `json:",omitempty"`
	Availability string `json:",omitempty"`

	Snapshots *Schedule `json:",omitempty"`
	Standby   *Standby  `json:",omitempty"`
	Quiesce   *Quiesce  `json:",omitempty"`

	Failover *Failover `json:",omitempty"`

	Backup *BackupPolicy `json:",omitempty"`

	Topology *Topology `json:",omitempty"`
}

// Schedule takes snapshots periodically. Retention never removes manual snapshots.
type Schedule struct {
	Every     time.Duration
	Keep      int `json:",omitempty"` // the newest ones
	KeepDaily int `json:",omitempty"` // also the last one of this many days, in UTC
}

// Standby keeps a copy on another node, refreshed from snapshots.
type Standby struct {
	Every time.Duration
	Node  string `json:",omitempty"` // hostname or ID; unset, shoal chooses
}

// Quiesce prepares the containers that write to a volume for a snapshot.
type Quiesce struct {
	Pre          []string      `json:",omitempty"` // runs before the pause; a failure aborts the snapshot
	Post         []string      `json:",omitempty"` // runs afterwards, also after a failure
	Timeout      time.Duration `json:",omitempty"` // of each command; 30 s
	PauseTimeout time.Duration `json:",omitempty"` // longest pause; 1 min
}

// Location is one copy of data: a volume, a snapshot, or the target of a transfer.
type Location struct {
	ID string // never reused
	// NodeID holds the data. On storage that is not local, it is the node that may
	// write, and empty while there is none or the access mode allows several.
	NodeID string `json:",omitempty"`
	Storage
	// EngineName is the name of the engine's volume, for locations that tasks mount.
	EngineName string `json:",omitempty"`
	// Identity distinguishes a Docker volume from a later one with the same name.
	Identity string `json:",omitempty"`
	// External data is never moved aside or deleted. It is either the pre-registered
	// directory Path itself, or a Docker volume with driver options.
	External bool  `json:",omitempty"`
	Size     int64 `json:",omitempty"` // requested; 0: none
}

// IsCopyable is false for data that shoal cannot reach: that of a plugin, or of a Docker volume with driver options.
func (l Location) IsCopyable() bool {
	hasDriverOptions := l.Traits().Plain && l.External
	return !l.Traits().Opaque && !hasDriverOptions
}

// Repository is a restic repository. Credentials are the names of shoal secrets.
type Repository struct {
	URL            string // an absolute directory on the node, or s3:ENDPOINT/BUCKET[/PREFIX]
	PasswordSecret string
	// CredentialsSecret holds lines such as AWS_ACCESS_KEY_ID=VALUE.
	CredentialsSecret string `json:",omitempty"`
	// Init lets a backup initialize a missing repository although its URL has had backups.
	Init bool `json:",omitempty"`
	// Name refers to a stored repository, which supplies the URL and the secrets.
	Name string `json:",omitempty"`
}
