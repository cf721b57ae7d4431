package usage

import (
	"syscall"

	"shoal/api/usage"
	"shoal/internal/host/hostinfo"
)

func (s *Sampler) host() (h usage.Host) {
	if s.cfg.Dirs == nil {
		return h
	}
	h.CPUs, h.NanoCPUs = s.cpu.current()
	h.MemoryTotal, h.MemoryAvailable = hostinfo.Memory()
	h.Disks, h.BootID = Disks(s.cfg.Dirs()...), hostinfo.BootID()
	return h
}

// hostSums returns one sample, also of a host that was not measured.
func hostSums(h usage.Host) usage.HostSums {
	sums := usage.HostSums{
		Samples: usage.OneSample(usage.Amount{NanoCPUs: h.NanoCPUs, MemoryBytes: max(h.MemoryTotal-h.MemoryAvailable, 0)}),
		CPUs:    h.CPUs, MemoryTotalKiB: h.MemoryTotal >> 10,
	}
	for _, d := range h.Disks {
		sums.Add(usage.HostSums{DiskUsedKiB: max(d.Total-d.Free, 0) >> 10, DiskTotalKiB: d.Total >> 10})
	}
	return sums
}

// Disks measures the file systems of dirs, each once. It omits those that cannot be read.
func Disks(dirs ...string) (disks []usage.Disk) {
	seen := map[uint64]bool{}
	for _, dir := range dirs {
		var file syscall.Stat_t
		var space syscall.Statfs_t
		if syscall.Stat(dir, &file) != nil || seen[file.Dev] || syscall.Statfs(dir, &space) != nil {
			continue
		}
		seen[file.Dev] = true
		size := func(blocks uint64) int64 { return int64(blocks) * int64(space.Frsize) } //nolint:gosec,unconvert // below 8 EiB
		reserved := space.Bfree - space.Bavail                                           // neither used nor free, as in the percentage of df
		disks = append(disks, usage.Disk{Path: dir, Total: size(space.Blocks - reserved), Free: size(space.Bavail)})
	}
	return disks
}
