package volumespec

// RecoveryFileName is the default name of the file with a Recovery. Builds and shipped directories leave it out.
const RecoveryFileName = "shoal-recovery.yaml"

// DefaultStateSchedule returns the schedule of the cluster's state in a new repository.
func DefaultStateSchedule() *BackupSchedule {
	return &BackupSchedule{Schedule: "@hourly", Keep: 24, KeepDaily: 7, KeepWeekly: 4}
}

// BackupSetup stores the cluster's first repository, or replaces the secrets of the one with its URL. It holds
// credentials: never log it.
type BackupSetup struct {
	URL         string
	Credentials string `json:",omitempty"` // lines such as AWS_ACCESS_KEY_ID=VALUE; unset, the stored ones
	Password    []byte `json:",omitempty"` // unset, the stored one or a generated one
	AllowLocal  bool   `json:",omitempty"` // as for a StoredRepository
	Init        bool   `json:",omitempty"` // as for a Repository
}

// BackupSetupResult describes a repository that has been set up.
type BackupSetupResult struct {
	Repository Repository
	Nodes      TestedNodes
	Updated    []string `json:",omitempty"` // services that restart, because they use a secret that has changed
}

// TestedNodes has the hostnames of the nodes that can write and read a repository, and of those that could not be asked.
type TestedNodes struct {
	Passed  []string
	Skipped []string `json:",omitempty"`
}

// Recovery is all that a rebuild needs, except the cluster's backup key. It holds credentials: never log it.
type Recovery struct {
	Cluster     string // ID
	URL         string
	Password    []byte
	Credentials string `json:",omitempty"`
}
