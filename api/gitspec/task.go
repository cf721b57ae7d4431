package gitspec

import "time"

// SyncWait is how long the leader holds the request of an idle task, to tell it of a sync at once.
const SyncWait = 2 * time.Second

// What the managers give to the task of a source. Its program is that of its node, which may be of another version.
const (
	// Socket leads to the API of the task's node, which mounts it. Requests need a token.
	Socket = "/run/shoal-git.sock"

	// EnvGeneration is the Status.Generation whose secrets the task has. It is absent for 0.
	EnvGeneration = "SHOAL_GIT_GENERATION"

	// The secrets. Only the first is always there.
	TokenFile      = "/run/secrets/token"
	AgeKeyFile     = "/run/secrets/age-key"
	CredentialFile = "/run/secrets/credential"
	DockerDir      = "/run/secrets/docker" // has config.json

	// WorkDir is in memory. Relative bind mounts that are not shipped refer to it on the hosts too.
	WorkDir = "/var/lib/shoal-git"
)
