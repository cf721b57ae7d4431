// Package volumerpc is the protocol with which the leader manages the volumes of a node.
//
// Every call is idempotent, so that a new leader can repeat it. A call that may succeed
// later fails with errdefs.ErrUnavailable, and one about missing data with ErrNotFound.
package volumerpc

import (
	"context"
	"time"

	"shoal/api/volumespec"
)

// Agent manages the volumes of one node.
//
// A location is inactive from Create until Activate, and again after SetAside. Only
// active locations can be mounted, and only inactive ones written by a transfer, so that
// a delayed call from a former leader cannot overwrite live data.
type Agent interface {
	Inventory(context.Context, InventoryRequest) (Inventory, error)
	// Create makes an empty, inactive location.
	Create(context.Context, volumespec.Location) error
	// Activate returns the location's identity. It fails with ErrConflict if another
	// Docker volume has its EngineName.
	Activate(context.Context, volumespec.Location) (identity string, err error)
	// SetAside frees the EngineName and keeps the data. It waits for no container: while
	// one is running on the volume, the call is ErrUnavailable.
	SetAside(context.Context, volumespec.Location) error
	// Delete sets a location aside and deletes its data. A missing location is no error.
	Delete(context.Context, volumespec.Location) error
	// Resize grows a location to its Size.
	Resize(context.Context, volumespec.Location) error

	// Export lets one other node read a location.
	Export(context.Context, ExportRequest) (ticket string, err error)
	Copy(context.Context, CopyRequest, Report) (Result, error)
	Snapshot(context.Context, SnapshotRequest, Report) (Result, error)
	Backup(context.Context, BackupRequest, Report) (Result, error)
	RestoreBackup(context.Context, RestoreRequest, Report) (Result, error)
	ListBackups(context.Context, Repository) ([]volumespec.Backup, error)
}

// Report receives the progress of a call. It must not block.
type Report func(volumespec.Progress)

// Result describes a completed transfer.
type Result struct {
	Bytes    []int64       `json:",omitempty"` // size of the data, for each location written
	TakenAt  time.Time     `json:",omitzero"`  // the instant that a snapshot shows
	Paused   time.Duration `json:",omitempty"`
	BackupID string        `json:",omitempty"`
	Note     string        `json:",omitempty"` // what the user should know besides
}

// The programs that Inventory.Tools may list.
const (
	Rsync    = "rsync"
	Restic   = "restic"
	XFSProgs = "xfsprogs"
)

// InventoryRequest names what the leader expects on a node.
type InventoryRequest struct {
	Locations []volumespec.Location `json:",omitempty"`
	Paths     []string              `json:",omitempty"` // of local classes; "" is the default
}

// Inventory is what a node has.
type Inventory struct {
	Tools []string `json:",omitempty"`
	// Space has the paths that exist on the node.
	Space map[string]Space `json:",omitempty"`
	// Locations are by ID. One that could not be examined is absent.
	Locations map[string]Observation `json:",omitempty"`
	// Problems say why the storage of a location could not be examined, by its ID.
	Problems map[string]string `json:",omitempty"`
	// Engine lists the engine's plain named volumes on local storage, tracked or not.
	Engine []EngineVolume `json:",omitempty"`
	// Unrecorded are active locations below the paths that the request did not name, such
	// as those of an earlier cluster. They have no NodeID.
	Unrecorded []volumespec.Location `json:",omitempty"`
	// Remote names the engine's other named volumes, such as those of plugins, sorted.
	Remote []string `json:",omitempty"`
}

// Space is that of a file system.
type Space struct{ Capacity, Free int64 }

// Margin is what snapshots and standby copies leave free for the writes of live volumes.
func (s Space) Margin() int64 { return min(s.Capacity/5, 2<<30) }

// Headroom has a copy leave the margin free, and what other volumes have reserved.
type Headroom struct {
	Reservations []volumespec.Location `json:",omitempty"` // the node's volumes that have a Size
}

// Observation is the state of a location.
type Observation struct {
	Exists   bool   `json:",omitempty"`
	Identity string `json:",omitempty"` // of the Docker volume that has its name now
	InUse    bool   `json:",omitempty"` // by a running or paused container
	Used     *int64 `json:",omitempty"` // nil until measured
}

// EngineVolume is a plain named volume.
type EngineVolume struct {
	Name, Identity string
	External       bool `json:",omitempty"` // it has driver options
}

// ExportRequest authorizes a transfer.
type ExportRequest struct {
	Location volumespec.Location
	NodeID   string // that may read it
}

// CopyRequest makes To, an inactive location on the called node, equal to From.
type CopyRequest struct {
	From, To volumespec.Location
	// Addr and Ticket are set if From is on another node.
	Addr   string `json:",omitempty"`
	Ticket string `json:",omitempty"`
	// Final compares contents and flushes To. It is ErrUnavailable while a container is
	// running on From.
	Final bool `json:",omitempty"`
	// Headroom is set for a standby copy.
	Headroom *Headroom `json:",omitempty"`
}

// SnapshotRequest copies active locations at one instant. It creates each target, or
// updates it if it exists.
type SnapshotRequest struct {
	Pairs    []Pair
	Quiesce  volumespec.Quiesce `json:",omitzero"`
	Headroom Headroom           `json:",omitzero"`
}

// Pair is a volume and the location of its snapshot.
type Pair struct{ From, To volumespec.Location }

// Repository is a restic repository with its credentials. Never log it.
type Repository struct {
	URL      string
	Password string
	Env      []string `json:",omitempty"` // NAME=VALUE
}

// BackupRequest stores a snapshot and reads it back. It initializes a missing repository,
// but is ErrDataLoss if the node has seen backups in it and Init is not set.
type BackupRequest struct {
	From       volumespec.Location
	Repository Repository
	Volume     string
	TakenAt    time.Time
	Init       bool `json:",omitempty"`
}

// RestoreRequest fills To, an inactive location, from a backup.
type RestoreRequest struct {
	To         volumespec.Location
	Repository Repository
	BackupID   string
}
