package volumespec

import (
	"strings"
	"time"
)

// ClusterState stands for the cluster's own state where backups name a volume. No volume can have this name.
const ClusterState = "cluster:state"

// DefaultVerify is the interval of verifications unless a policy sets one.
const DefaultVerify = 7 * 24 * time.Hour

// BackupSchedule says when backups are created and verified, and which of them are kept.
type BackupSchedule struct {
	Schedule   string        // a cron expression, as for jobs
	TimeZone   string        `json:",omitempty"` // of Schedule; UTC
	Keep       int           `json:",omitempty"` // the newest ones
	KeepDaily  int           `json:",omitempty"` // also the last one of this many days, in UTC
	KeepWeekly int           `json:",omitempty"` // also the last one of this many weeks
	Verify     time.Duration `json:",omitempty"` // DefaultVerify
}

// BackupPolicy backs up the volumes of a claim. Unset fields have the defaults that apply to every other volume.
type BackupPolicy struct {
	To string // the name of a stored repository, or NoBackups; unset, the oldest repository
	BackupSchedule
	// VerifyCommand runs on the restored data, in the image of the volume's service.
	VerifyCommand []string `json:",omitempty"`
	// VerifyStart makes each verification start the volume's service on the restored data.
	VerifyStart bool `json:",omitempty"`
}

// NoBackups as the To of a policy without a Schedule turns backups off.
const NoBackups = "none"

// IsOff reports whether the policy, which may be nil, turns backups off.
func (b *BackupPolicy) IsOff() bool { return b != nil && b.To == NoBackups && b.Schedule == "" }

// BackupCheck says what is known of whether a backup restores.
type BackupCheck string

// The results of checks. A backup has none if the cluster has no record of it.
const (
	CheckUploaded      BackupCheck = "uploaded" // and not read since
	CheckReadBack      BackupCheck = "read-back"
	CheckCommandPassed BackupCheck = "command-passed"
	CheckStarted       BackupCheck = "service-started"
	// CheckNeverStarted means that a drill failed after all other checks had passed, and that no drill
	// of the volume has ever passed. The service may not be able to start in one, whatever its data.
	CheckNeverStarted BackupCheck = "never-started"

	CheckImpossible    BackupCheck = "check-impossible" // for a reason other than the backup, such as a refused download
	CheckDamaged       BackupCheck = "damaged"          // data is missing or corrupt
	CheckCommandFailed BackupCheck = "command-failed"
	CheckStartFailed   BackupCheck = "start-failed"
)

// Failed reports whether the backup itself has failed a check.
func (c BackupCheck) Failed() bool {
	return c == CheckDamaged || c == CheckCommandFailed || c == CheckStartFailed
}

// Text returns the result in words.
func (c BackupCheck) Text() string {
	switch c {
	case "":
		return "no record"
	case CheckUploaded:
		return "not read back"
	case CheckImpossible:
		return "could not be checked"
	case CheckStartFailed:
		return "service did not start"
	case CheckNeverStarted:
		return "read back, no drill has passed"
	default:
		return strings.ReplaceAll(string(c), "-", " ")
	}
}

// FirstBackupDelay is how long the first scheduled backup of a new volume waits after the start of a task
// without a health check or probe, which may be a database that is still creating its files.
const FirstBackupDelay = 2 * time.Minute

// MaxFirstStart is how long the first copy of a new volume waits for its tasks. It ends before a backup is overdue.
const MaxFirstStart = 10 * time.Minute

// BackupStatus is what a schedule has achieved in its repository.
type BackupStatus struct {
	DueAt  time.Time `json:",omitzero"`  // of the next backup; it stays in the past until that exists
	Missed bool      `json:",omitempty"` // that backup is overdue

	Last     Backup    `json:",omitzero"`
	Error    string    `json:",omitempty"` // of the last scheduled run
	FailedAt time.Time `json:",omitzero"`

	Verified    Backup    `json:",omitzero"` // the newest backup that a verification has restored
	CheckedAt   time.Time `json:",omitzero"` // when the last verification ended
	VerifyError string    `json:",omitempty"`
	Damaged     bool      `json:",omitempty"` // VerifyError is a fault of the backup itself
}

// StoredRepository is a repository that claims and commands refer to by its Name.
type StoredRepository struct {
	Repository
	// Cluster backs up the cluster's state and its built images. Unset, that happens only on demand.
	Cluster *BackupSchedule `json:",omitempty"`
	// AllowLocal accepts a new URL that is a directory on a node's own disk. Like Init, it applies to one request.
	AllowLocal bool `json:",omitempty" level:"6"`
}

// RepositoryStatus is a stored repository as the API reports it.
type RepositoryStatus struct {
	StoredRepository
	Backups  BackupStatus    // of the cluster's state
	Claims   []string        `json:",omitempty"` // that name it
	Volumes  []string        `json:",omitempty"` // that are backed up to it, with one reference for each set
	Problems []BackupProblem `json:",omitempty"` // also those of the volumes
}

// BackupProblemKind classifies a BackupProblem.
type BackupProblemKind string

// The kinds of problems.
const (
	BackupFailed  BackupProblemKind = "failed"
	BackupOverdue BackupProblemKind = "overdue"
	BackupDamaged BackupProblemKind = "damaged"
	// BackupReplaced means that a restored copy of the cluster uses the repository.
	BackupReplaced BackupProblemKind = "replaced"
)

// BackupProblem is a reason not to rely on backups. An object has at most one.
type BackupProblem struct {
	Object     string // "volume NAME[.REPLICA]" or "repository NAME"
	Repository string
	Kind       BackupProblemKind
	Message    string
}

// String returns the problem as one line.
func (p BackupProblem) String() string { return p.Object + ": " + p.Message }

// Verify restores a backup of a volume, with the rest of its set, to a temporary location.
type Verify struct {
	Repository *Repository `json:",omitempty"` // unset, that of the volume's schedule
	Backup     string      `json:",omitempty"` // ID; unset, the newest
	// Start also starts the volume's service on the restored data, without a network.
	Start bool `json:",omitempty"`
}

// Rebuild restores a cluster's state from a repository. It holds credentials: never log it.
type Rebuild struct {
	URL           string
	Password      string
	Credentials   string `json:",omitempty"` // lines such as AWS_ACCESS_KEY_ID=VALUE
	Key           string // the cluster's backup key
	Backup        string `json:",omitempty"` // ID; unset, the newest
	Cluster       string `json:",omitempty"` // ID of the cluster; unset, the one that Key belongs to
	ListenAddr    string `json:",omitempty"`
	AdvertiseAddr string `json:",omitempty"`
	// Trial creates a separate cluster that only reads the repository, and whose tasks cannot reach the outside.
	Trial bool `json:",omitempty"`
	// PasswordBase64 is the content of the password's file, in any encoding. It takes precedence over Password.
	PasswordBase64 string `json:",omitempty"`
}
