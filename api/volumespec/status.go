package volumespec

import "time"

// Phase is the state of a volume's data.
type Phase string

// The phases.
const (
	Pending  Phase = "pending" // created when its first task is prepared
	Ready    Phase = "ready"
	Lost     Phase = "lost" // its node no longer has it
	Trashed  Phase = "trashed"
	Deleting Phase = "deleting"
)

// Volume is a volume as the API reports it. Requests refer to one by ID or ID prefix,
// or as NAME, NAME.REPLICA or NAME@NODE.
type Volume struct {
	ID, Name  string
	Ref       string // the shortest unambiguous reference
	CreatedAt time.Time
	Phase     Phase
	Message   string `json:",omitempty"` // what needs attention
	Location  Location
	Node      string    `json:",omitempty"` // hostname
	Class     string    `json:",omitempty"`
	Claimed   bool      `json:",omitempty"` // bound to the claim called Name
	Available bool      `json:",omitempty"` // pre-registered, and not bound yet
	Replica   string    `json:",omitempty"`
	Slots     []string  `json:",omitempty"` // SERVICE.SLOT of the tasks that return to it
	Services  []string  `json:",omitempty"` // existing services that use it
	Tasks     []string  `json:",omitempty"` // IDs of tasks that may have it mounted
	Used      *int64    `json:",omitempty"` // latest sample
	IdleSince time.Time `json:",omitzero"`  // zero while in use
	DeleteAt  time.Time `json:",omitzero"`  // of a trashed volume; zero: never
	Operation string    `json:",omitempty"` // ID of the one in progress
	// AwaitedNodes are the IDs of the nodes that may have newer data, because they have not
	// reported since the cluster was restored.
	AwaitedNodes []string `json:",omitempty"`

	SnapshotAt  time.Time `json:",omitzero"` // of the newest snapshot
	BackupAt    time.Time `json:",omitzero"`
	StandbyAt   time.Time `json:",omitzero"` // age of the standby's data
	StandbyNode string    `json:",omitempty"`

	// FailoverReady means that the volume would fail over if the node were lost now.
	FailoverReady bool            `json:",omitempty"`
	LastFailover  *FailoverRecord `json:",omitempty"`
	Backups       *BackupStatus   `json:",omitempty"` // if it has a backup schedule
	BackupTo      string          `json:",omitempty"` // the repository of that schedule
	BackupOff     bool            `json:",omitempty"` // it has none, because a user has turned its backups off
	// BackupPostponedUntil is when the first backup starts at the latest, while a new volume has no running task.
	BackupPostponedUntil time.Time `json:",omitzero"`

	Disk *DiskStatus `json:",omitempty"` // of a CSI driver
}

// ClaimStatus is a claim as the API reports it.
type ClaimStatus struct {
	Claim
	ID        string
	Version   uint64
	CreatedAt time.Time
	UpdatedAt time.Time
	Volumes   []Volume `json:",omitempty"` // none until a task is placed
	Services  []string `json:",omitempty"`
}

// Snapshot is a consistent copy of a volume.
type Snapshot struct {
	ID, Name  string
	VolumeID  string
	Volume    string // reference
	Node      string `json:",omitempty"` // hostname
	TakenAt   time.Time
	Bytes     int64
	Scheduled bool `json:",omitempty"`
}

// Backup is a snapshot in a repository.
type Backup struct {
	ID      string
	Volume  string // NAME or NAME.REPLICA
	TakenAt time.Time
	Bytes   int64 `json:",omitempty"` // with the holes of sparse files
	// Allocated is the size after a restore that keeps those holes, or 0 if it was not
	// recorded. It is nil if the node that read the repository cannot restore holes.
	Allocated *int64 `json:",omitempty"`
	// Unreadable means that only the ID is known, because the snapshot's file is damaged.
	Unreadable bool   `json:",omitempty"`
	Cluster    string `json:",omitempty"` // ID of the cluster that created it, if recorded
	Scheduled  bool   `json:",omitempty"` // retention removes no others

	// SetSize is the number of volumes that were captured at TakenAt, if there were several. Each has its own backup.
	SetSize int `json:",omitempty"`
	// DataID and ScheduleID tell apart the volumes that have had one name. Backups that agree in either are of the same.
	DataID     string `json:",omitempty"`
	ScheduleID string `json:",omitempty"`

	// Live means that no snapshot was possible, so its files may be from different instants.
	Live bool `json:",omitempty" level:"6"`

	Check BackupCheck `json:",omitempty"`
	// Incomplete means that the repository lacks another backup of its set.
	Incomplete bool `json:",omitempty"`
	// Earlier means that a newer volume has reused the name.
	Earlier bool `json:",omitempty"`
	// Generation is when the cluster that created it had last been restored, in milliseconds since 1970.
	Generation int64 `json:",omitempty" level:"6"`
	// Diverged means that another copy of the cluster has created it, such as a lost host that returned after a rebuild.
	Diverged bool `json:",omitempty" level:"6"`
}

// Status returns what is known of the backup, in words.
func (b Backup) Status() string {
	status := b.Check.Text()
	if b.Live {
		status += ", copied live"
	}
	if b.Incomplete {
		status += ", incomplete set"
	}
	if b.Earlier {
		status += ", of an earlier volume"
	}
	if b.Diverged {
		status += ", of another generation"
	}
	return status
}

// Operation is a long operation. It continues without its client, on any leader.
type Operation struct {
	ID        string
	Type      string   // such as move, snapshot, restore, clone, backup, verify, prune, standby or promote
	Volumes   []string // references
	Step      string   // for display
	CreatedAt time.Time
	Done      bool          `json:",omitempty"`
	Error     string        `json:",omitempty"` // the cause of failure if Done, else of the last retry
	Result    string        `json:",omitempty"` // one line for the user
	Downtime  time.Duration `json:",omitempty"` // how long tasks were stopped or paused
	Progress  Progress      `json:",omitzero"`  // of the current step
	Warning   string        `json:",omitempty"` // about what the operation is going to do

	// These are set for a verification.
	Check       BackupCheck   `json:",omitempty"`
	RestoreTime time.Duration `json:",omitempty"`
}

// Progress counts the bytes of a transfer. Total is 0 if unknown.
type Progress struct{ Bytes, Total int64 }
