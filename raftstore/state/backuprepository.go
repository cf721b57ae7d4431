package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindBackupRepository is the kind of BackupRepository.
const KindBackupRepository Kind = "backuprepository"

// OperationBackup is the Type of a VolumeOperation that backs up a volume or, without parts, the cluster.
const OperationBackup = "backup"

// OperationImageRestore is the Type of a VolumeOperation that loads the built images from a repository.
const OperationImageRestore = "image-restore"

// The types of the other operations that a claim can schedule.
const (
	OperationSnapshot = "snapshot"
	OperationStandby  = "standby"
)

// GenerationLevel is the feature level at which all managers know the generations in a repository.
const GenerationLevel = 6

// BackupRepository is a named restic repository.
type BackupRepository struct {
	swarm.Meta
	Spec      volumespec.StoredRepository
	Backups   BackupRecord `json:",omitzero"` // of the cluster's state
	Retention Retention    `json:",omitzero"`
	// Generation is the one with which the cluster has taken the repository over; see volumerpc.Generation.
	Generation int64 `json:",omitempty" level:"6"`
}

// BackupRecord is the state of a backup schedule.
type BackupRecord struct {
	volumespec.BackupStatus
	// Series tags the backups that retention compares. A volume that starts empty gets a new one.
	Series string `json:",omitempty"`
	// URL and Timetable are the settings that the status is about.
	URL       string `json:",omitempty"`
	Timetable string `json:",omitempty"`
	// DamagedID is the backup that last failed a verification. It outlasts a rebuild.
	DamagedID string `json:",omitempty"`
	// DataID is that of the volume's backups. A volume that starts empty gets a new one, and a restored one that of its backup.
	DataID string `json:",omitempty"`
	// Keeps are the settings of retention that were last seen.
	Keeps string `json:",omitempty"`
	// DrillPassed means that the volume's service has started in a drill, so a failure of one says something about the data.
	DrillPassed bool `json:",omitempty"`
	// LargerID and LargerBytes are those of the backup after which the volume has lost most of its data.
	LargerID    string `json:",omitempty"`
	LargerBytes int64  `json:",omitempty"`
	// ReplacedAt is when a later generation of the cluster has started in the repository. Only the record of the state has it.
	ReplacedAt time.Time `json:",omitzero" level:"6"`
}

// Retention is the state of the removal of old backups.
type Retention struct {
	DueAt    time.Time `json:",omitzero"` // zero: there has been no backup since it was applied
	FailedAt time.Time `json:",omitzero"`
	Error    string    `json:",omitempty"`
	PrunedAt time.Time `json:",omitzero"` // when unused data was last deleted
	// Urgent means that space is to be freed at once, because a backup did not fit or fewer are to be kept.
	Urgent bool `json:",omitempty"`
}

// Kind implements Object.
func (*BackupRepository) Kind() Kind { return KindBackupRepository }

// Key implements Object.
func (r *BackupRepository) Key() string { return r.Spec.Name }

func (r *BackupRepository) meta() *swarm.Meta { return &r.Meta }

func backupRepositoryKind() kindSpec[*BackupRepository] {
	return kindSpec[*BackupRepository]{lowDisk: refuseCreate}
}

// BackupRepository returns the repository with this name, or nil.
func (v *View) BackupRepository(name string) *BackupRepository {
	return tableGet(v.tables.backupRepositories, name)
}

// BackupRepositories yields all repositories by name.
func (v *View) BackupRepositories() iter.Seq[*BackupRepository] {
	return tablePrefix(v.tables.backupRepositories, "")
}
