package usage

// SpacePath returns the Space of a node.
const SpacePath = Path + "space"

// NodeSpace says what occupies the disks of a node.
type NodeSpace struct {
	ID, Name string
	// Space is nil if it is unknown. Error then says why.
	Space *Space `json:",omitempty"`
	Error string `json:",omitempty"`
}

// Space has sizes in bytes. A layer that images share counts once, for the image that keeps it longest.
type Space struct {
	// ImagesInUse have a running container. ImagesKept have none, but belong to a revision.
	// ImagesReclaimable belong to no revision.
	ImagesInUse, ImagesKept, ImagesReclaimable int64
	// BuildCache is that of shoal's builds.
	BuildCache int64
	// ForeignImages and ForeignBuildCache are not shoal's, so it never removes them.
	ForeignImages, ForeignBuildCache int64
	// Containers are the writable layers and log files of all containers.
	Containers int64
	// Volumes are those in the engine's data root, with their snapshots and the trash.
	Volumes   int64
	SavedLogs int64
	// State is the rest of shoal's state directory.
	State int64
	// Other is whatever else occupies the Disks.
	Other int64
	// Disks are the file systems of the engine's data root and the state directory, each listed once.
	Disks []Disk
}
