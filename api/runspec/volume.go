package runspec

import (
	"os"
	"strings"
)

// UnmountedPrefix starts the target of a mount, secret or config that is not mounted
// itself, and only supplies a [Volume] or an [EnvVar]. The ContainerSpec thus lists all
// that a task uses, which is where managers look to bind volumes and send secrets.
const UnmountedPrefix = "/.shoal/"

// Unmounted reports whether target starts with [UnmountedPrefix].
func Unmounted(target string) bool { return strings.HasPrefix(target, UnmountedPrefix) }

// Volume is storage that the containers of one task can mount. Exactly one of Mount,
// Scratch and Directory is set.
type Volume struct {
	Name string
	// Mount is the target of a volume, cluster or bind mount in the service's ContainerSpec.
	Mount     string     `json:",omitempty"`
	Scratch   *Scratch   `json:",omitempty"`
	Directory *Directory `json:",omitempty"`
}

// Scratch is an empty directory that anyone can write to. It is deleted with its task.
type Scratch struct {
	Memory bool  `json:",omitempty"` // a tmpfs
	Size   int64 `json:",omitempty"` // bytes; only with Memory
}

// Directory is a read-only directory that has these files and nothing else.
type Directory struct {
	Files []File `json:",omitempty"`
}

// File is a file in a [Directory]. At most one of Content, Secret, Config and Field is set.
type File struct {
	Path    string      // relative; it may have subdirectories
	Mode    os.FileMode `json:",omitempty"` // 0: 0644
	Content string      `json:",omitempty"`
	// Secret and Config are the target of one of the service's secrets or configs, which
	// also gives the file its owner.
	Secret string `json:",omitempty"`
	Config string `json:",omitempty"`
	Field  Field  `json:",omitempty"`
}

// VolumeMount mounts a [Volume], or a path in it, into a container.
type VolumeMount struct {
	Volume string
	Target string
	// Subpath is relative to the volume and cannot leave it. If it is missing, it is
	// created as a directory. It may refer to variables like [EnvVar.Value] if
	// ExpandSubpath is set.
	Subpath       string `json:",omitempty"`
	ExpandSubpath bool   `json:",omitempty"`
	ReadOnly      bool   `json:",omitempty"`
	// Populate fills an empty named volume from the image, as Docker does. It has no effect with a Subpath.
	Populate bool `json:",omitempty"`
}

// FSGroup gives a group access to a task's volumes, except for bind mounts, and adds
// every container of the task to that group.
type FSGroup struct {
	GID uint32
	// OnRootMismatch skips a volume whose root already has the group and permissions.
	OnRootMismatch bool `json:",omitempty"`
}
