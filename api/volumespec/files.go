package volumespec

import (
	"io/fs"
	"time"
)

// Files names a file or directory in a snapshot or a backup of a volume. Exactly one of Snapshot and Repository must be set.
type Files struct {
	// Path starts at the root of the volume, with or without a slash. Only a listing may leave it unset.
	Path       string      `json:",omitempty"`
	Snapshot   string      `json:",omitempty"`
	Repository *Repository `json:",omitempty"`
	Backup     string      `json:",omitempty"` // ID; unset, the newest backup of From
	From       string      `json:",omitempty"` // Backup.Volume; unset, the volume's own name
}

// File is an entry of a directory.
type File struct {
	Path     string // from the root of the volume, without a leading slash
	Mode     fs.FileMode
	UID, GID int
	Size     int64 // of a regular file
	ModTime  time.Time
}

// MaxListedFiles limits a FileList.
const MaxListedFiles = 100_000

// FileList has one file, or the entries of one directory by name.
type FileList struct {
	Source    string // "snapshot NAME" or "backup ID"
	TakenAt   time.Time
	Files     []File
	Truncated bool `json:",omitempty"` // the directory has more than MaxListedFiles
}

// AnonymousData is an anonymous volume in which a container has added or changed a file.
type AnonymousData struct {
	Target    string // in the container
	Directory string // on the host
}
