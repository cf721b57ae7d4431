package usage

// Host is the CPU usage of a whole node, and its memory and disk space in bytes.
type Host struct {
	// CPUs is 0 if NanoCPUs is unknown.
	CPUs            int64 `json:"cpus,omitempty"`
	NanoCPUs        int64 `json:"nanoCPUs,omitempty"` // mean of the last Resolution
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

// Fullest returns the disk with the smallest share of free space, and false if none has a size.
func Fullest(disks []Disk) (fullest Disk, ok bool) {
	least := 1.0
	for _, d := range disks {
		if d.Total <= 0 {
			continue
		}
		if free := float64(d.Free) / float64(d.Total); free <= least {
			least = free
			fullest = d
		}
	}
	return fullest, fullest.Total > 0
}
