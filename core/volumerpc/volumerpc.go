// Package volumerpc is the protocol with which the leader manages the volumes of a node.
//
// Every call is idempotent, so that a new leader can repeat it. A call that may succeed
// later fails with errdefs.ErrUnavailable, and one about missing data with ErrNotFound.
package volumerpc

import (
	"context"
	"strings"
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
	// Delete deletes a location. It fails with ErrConflict if that is active and has data, because
	// the caller may not know that it was activated. A missing location is no error.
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

	// Check is what has been checked of a backup. Nodes of version 1.0 read each new one back, and leave it unset.
	Check volumespec.BackupCheck `json:",omitempty"`
	// CheckError is the cause of volumespec.CheckImpossible.
	CheckError string `json:",omitempty"`
	// Trashed means that FilesRequest.Trash has files.
	Trashed bool `json:",omitempty"`
	// RestoreTime is measured by the leader.
	RestoreTime time.Duration `json:"-"`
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
	// Shared is storage to search for Found locations, besides Paths.
	Shared []volumespec.Storage `json:",omitempty"`
	// Copies asks for Inventory.Copies.
	Copies bool `json:",omitempty"`
	// Labels are by location ID. The node stores those that agree with the state of their location.
	Labels map[string]Label `json:",omitempty"`
	// Dated are the IDs of the locations whose last write is wanted.
	Dated []string `json:",omitempty"`
}

// Label says whose data a location holds. It is kept with the data, for managers that have
// lost their record of it.
type Label struct {
	ClusterID string
	Epoch     uint64 `json:",omitempty"` // the cluster's recovery epoch
	VolumeID  string
	Name      string
	Replica   string   `json:",omitempty"`
	Ordinal   bool     `json:",omitempty"`
	Slots     []string `json:",omitempty"`
	Trashed   bool     `json:",omitempty"`
	// AnonymousPath is where a container had the data as an anonymous volume, until the node moved it to the trash.
	AnonymousPath string `json:",omitempty"`
	// Target and HostPath are those of the record of an anonymous volume or a host directory.
	Target   string `json:",omitempty"`
	HostPath string `json:",omitempty"`
	// InPlace means that the data is still at HostPath.
	InPlace bool `json:",omitempty"`
	// EngineName is set for a plain volume that the engine has under another name than Name.
	EngineName string `json:",omitempty"`
}

// AnonymousPrefix starts the IDs of the locations that were anonymous volumes. A node may delete one of them from the trash itself.
const AnonymousPrefix = "anonymous-"

// IsAnonymous reports whether the engine has generated the name of a volume.
func IsAnonymous(engineName string) bool {
	return len(engineName) == 64 && strings.Trim(engineName, "0123456789abcdef") == ""
}

// AnonymousLocation returns the ID of the location of an anonymous volume. The node and the leader both derive it.
func AnonymousLocation(engineName string) string { return AnonymousPrefix + engineName[:24] }

// Copy is a location that has never been active, such as a snapshot. It has no NodeID.
type Copy struct {
	Location   volumespec.Location
	Incomplete bool `json:",omitempty"` // a transfer to it has begun and not finished
}

// Found is a location that is or was active. It has no NodeID.
type Found struct {
	Location volumespec.Location
	Active   bool   `json:",omitempty"`
	Label    *Label `json:",omitempty"`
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
	// Found are the active or set-aside locations that the request did not name, such as those of an earlier
	// cluster. They have no NodeID. It also has the active locations that the request labels as trashed.
	Found []Found `json:",omitempty"`
	// Copies are below the paths, and not named by the request.
	Copies []Copy `json:",omitempty"`
	// Partial means that some storage or location could not be examined, so Found may be incomplete.
	Partial bool `json:",omitempty"`
	// Remote names the engine's other named volumes, such as those of plugins, sorted.
	Remote []string `json:",omitempty"`

	// Plugins are the CSI drivers that have a task on the node, by name.
	Plugins map[string]volumespec.PluginStatus `json:",omitempty"`
	Disks   []DiskRecord                       `json:",omitempty"`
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
	// Empty is set for a registered directory without entries.
	Empty bool `json:",omitempty"`
	// SetAside means that the data exists, but is not active under the location's EngineName.
	SetAside bool `json:",omitempty"`
	// Label is the stored one, if the node did not accept that of the request.
	Label     *Label    `json:",omitempty"`
	WrittenAt time.Time `json:",omitzero"` // if it was asked for, and has been determined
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
	// Precopy only prepares the targets, so that the next call has little left to copy. It pauses nothing.
	Precopy bool `json:",omitempty"`
	// Barrier makes the call one of several, on different nodes, that capture one instant. It stops at each Stage.
	Barrier string `json:",omitempty"`
	// Held is shared storage that another node copies. Its writers on this node are paused meanwhile.
	Held []volumespec.Location `json:",omitempty"`
}

// Pair is a volume and the location of its snapshot.
type Pair struct{ From, To volumespec.Location }

// Repository is a restic repository with its credentials. Never log it.
type Repository struct {
	URL      string
	Password string
	Env      []string `json:",omitempty"` // NAME=VALUE
	// IsReadOnly refuses every change, and takes no lock.
	IsReadOnly bool `json:",omitempty"`
	// FilePassword is set if restic reads the password's file differently; see SetPassword.
	FilePassword []byte `json:",omitempty"`
}

// BackupRequest stores a snapshot, and reads it back unless it is large and scheduled. It initializes a missing repository,
// but is ErrDataLoss if the node has seen backups in it and Init is not set. A full repository is ErrResourceExhausted.
type BackupRequest struct {
	From       volumespec.Location
	Repository Repository
	Volume     string
	TakenAt    time.Time
	Init       bool `json:",omitempty"`

	Origin Origin `json:",omitzero"`
	// SetSize and DataID are those of volumespec.Backup.
	SetSize int    `json:",omitempty"`
	DataID  string `json:",omitempty"`
	// Live means that From is the volume itself, and may be in use. The files of a database are then refused.
	Live bool `json:",omitempty"`
}

// RestoreRequest fills To, an inactive location, from a backup.
type RestoreRequest struct {
	To         volumespec.Location
	Repository Repository
	BackupID   string

	// Verify also reads the restored files. A fault of the backup is then ErrDataLoss. If To has no ID, they are only read.
	Verify bool `json:",omitempty"`
}
