package stackspec

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
)

// MaxInputBytes bounds the files and variables that a stack stores.
const MaxInputBytes = 1 << 20

// Inputs are what the spec of a deploy was made from. They are secret.
type Inputs struct {
	// Dir has the first compose file on the client of the last deploy. The relative names of files start there.
	Dir string
	// Subdirectory leads to Dir from the working directory of that deploy, if that contains it.
	Subdirectory string `json:",omitempty"`
	// ComposeFiles, EnvFiles and Profiles are those of a deploy that names none.
	ComposeFiles []string
	EnvFiles     []string `json:",omitempty"`
	Profiles     []string `json:",omitempty"`
	// Checkouts identify the directories from which the stack has been deployed, the latest last.
	Checkouts []string `json:",omitempty"`
	// Trusted identify the env files and secret files of those directories that have had the stack's values since their last change.
	Trusted []string `json:",omitempty"`
	// Files are the compose files and env files that were read.
	Files []InputFile `json:",omitempty"`
	// Values are the secrets and configs whose content has come from a file.
	Values []InputValue `json:",omitempty"`
	// Mounts are the bind mounts whose handling has depended on the files of the client.
	Mounts []InputMount `json:",omitempty"`
	// Services are the names of those that the files define.
	Services []string `json:",omitempty"`
	// Variables are sorted by name.
	Variables []Variable `json:",omitempty"`
	// NeedsCheckout means that the stack cannot be deployed again from these inputs alone.
	NeedsCheckout bool `json:",omitempty"`
	// Rights are those of the limited credential that has stored the inputs. Managers set them. A deploy from the
	// stored files needs these rights as well as its caller's, because nobody else has seen the files.
	Rights *access.Rights `json:",omitempty"`
}

// InputFile is the content of a file.
type InputFile struct {
	Name string
	Data []byte
}

// InputValue is a secret or a config, and its file.
type InputValue struct {
	Name, File string
	// Digest is that of a secret's content.
	Digest string `json:",omitempty"`
}

// InputMount is what a deploy has found at the source of a bind mount.
type InputMount struct {
	Source string
	// Archive is the secret in which the source is shipped, or "".
	Archive     string `json:",omitempty"`
	Exists      bool   `json:",omitempty"`
	IsDirectory bool   `json:",omitempty"`
	IsEmpty     bool   `json:",omitempty"`
}

// Origin says where the value of a variable has come from.
type Origin string

// The origins.
const (
	FromShell Origin = "shell"
	// FromFile is for a file of variables for interpolation, and FromInclude for that of an included project.
	FromFile    Origin = "file"
	FromInclude Origin = "include"
	// FromEnvFile is for the env_file of a service. Several of those can have the same name.
	FromEnvFile Origin = "env_file"
	// FromSet and FromUnset are for "shoal env set" and "shoal env unset", which override stale files.
	FromSet   Origin = "set"
	FromUnset Origin = "unset"
)

// Variable is one that the files of a stack use.
type Variable struct {
	Name      string
	Value     string `json:",omitempty"`
	Origin    Origin
	File      string    `json:",omitempty"`
	UpdatedAt time.Time `json:",omitzero"`
	// Former has digests of the values that it has had.
	Former []string `json:",omitempty"`
	// InFile is the digest of the other value that an env file had when the shell supplied this one.
	InFile string `json:",omitempty"`
}

// IsOverride reports whether a user has set or unset the variable on the stack.
func (v Variable) IsOverride() bool { return v.Origin == FromSet || v.Origin == FromUnset }

// HasHad reports whether value is the current one, or among Former.
func (v Variable) HasHad(value string) bool {
	return value == v.Value || slices.Contains(v.Former, DigestOfValue(value))
}

// DigestOfValue returns what a stack stores to recognize a value.
func DigestOfValue(value string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(value))) }

// StoredInputs is the response of GET /shoal/v1/stacks/{name}/inputs.
type StoredInputs struct {
	// Revision is that of the stack, or 0 if it has none. Commit belongs to it.
	Revision uint64 `json:",omitempty"`
	Commit   Commit `json:",omitzero"`
	// Inputs is nil if the stack has never been deployed with any.
	Inputs *Inputs `json:",omitempty"`
	// IsFromOthers means that a limited credential has stored Inputs, and that the caller has other rights.
	IsFromOthers bool `json:",omitempty"`
	// HasSource means that the stack follows a Git source.
	HasSource bool `json:",omitempty"`
	// Drifted names the services that were changed outside a deploy.
	Drifted []string `json:",omitempty"`
	// Running has the specs of its services.
	Running []swarm.ServiceSpec `json:",omitempty"`
}
