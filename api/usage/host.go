package usage

// Host is the memory and disk space of a whole node, in bytes.
type Host struct {
	MemoryTotal     int64 `json:"memoryTotal,omitempty"`
	MemoryAvailable int64 `json:"memoryAvailable,omitempty"`
	// Disks are the file systems of the engine's data root and the state directory, each listed once.
	Disks []Disk `json:"disks,omitempty"`
	// BootID changes when the host reboots, but not when the daemon restarts.
	BootID string `json:"bootID,omitempty"`
}

// Disk is the file system that contains Path.
type Disk struct {
	Path  string `json:"path"`
	Total int64  `json:"total"`
	Free  int64  `json:"free"`
}
