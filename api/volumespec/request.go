package volumespec

// Register adds an existing directory or disk as a volume that a claim can bind.
type Register struct {
	Name  string
	Path  string // or, with a CSI class, the driver's ID of the disk
	Node  string `json:",omitempty"` // required for local classes
	Class string `json:",omitempty"`
	Size  int64  `json:",omitempty"`
	// Disk supplies the Context and the Topology of a disk.
	Disk *Disk `json:",omitempty"`
}

// Resize grows a volume and, unless it has one volume per replica, its claim. The
// name of such a claim grows all of its volumes.
type Resize struct{ Size int64 }

// Rebind changes which data a volume's tasks use. Exactly one of Empty, Keep, NodeOff,
// To and Slot must be set.
type Rebind struct {
	// Empty replaces the data with an empty volume. The old data goes to the trash.
	Empty bool `json:",omitempty"`
	// Keep chooses this copy for the tasks that are waiting, and accepts the data that
	// a lost volume's node has now.
	Keep bool `json:",omitempty"`
	// NodeOff declares that the node that last wrote to shared storage is powered off.
	NodeOff bool `json:",omitempty"`
	// To binds a volume without a claim to this claim: NAME or NAME.REPLICA.
	To string `json:",omitempty"`
	// Slot assigns this copy of a volume without a claim to the replica SERVICE.SLOT,
	// whose service need not exist yet.
	Slot string `json:",omitempty"`
}

// Undelete takes a volume out of the trash.
type Undelete struct {
	As string `json:",omitempty"` // a new name, required if the old one is in use
}

// Move transfers a volume, and those that share a task with it, to another node.
type Move struct {
	Node string `json:",omitempty"` // unset, shoal chooses; with a Class, it is the volume's own
	// Class becomes that of the volume and its claim. Size raises their size, and needs a Class.
	Class string `json:",omitempty"`
	Size  int64  `json:",omitempty"`
}

// CreateSnapshot takes a snapshot.
type CreateSnapshot struct {
	Name string
	With []string `json:",omitempty"` // other volumes on the node, captured at the same instant
}

// Restore replaces a volume's data, and that of the volumes that were captured with it. The previous
// data goes to the trash. With Repository, the volume need not exist.
type Restore struct {
	Snapshot   string      `json:",omitempty"`
	Repository *Repository `json:",omitempty"`
	Backup     string      `json:",omitempty"` // ID; unset, the newest backup of From
	From       string      `json:",omitempty"` // Backup.Volume; unset, the volume's own name
	Node       string      `json:",omitempty"` // unset, the volume's node, or shoal chooses
	Only       bool        `json:",omitempty"` // leave the other volumes as they are
}

// Clone creates a claim that starts with a copy of a volume or of its snapshot.
type Clone struct {
	Claim    Claim
	Snapshot string `json:",omitempty"`
	Node     string `json:",omitempty"`
}

// ListBackups reads a repository from a node.
type ListBackups struct {
	Repository Repository
	Node       string `json:",omitempty"`
}

// Settings are the cluster's defaults for volumes.
type Settings struct {
	OnNodeLoss string
	// AcceptNoBackup names the stacks whose data may have no backup without being a problem. It ends no backups.
	AcceptNoBackup []string `json:",omitempty"`
}

// AllStacks in Settings.AcceptNoBackup stands for the whole cluster.
const AllStacks = "*"
