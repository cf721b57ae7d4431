package hostinfo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxLinks is the kernel's limit for the symbolic links in one path.
const maxLinks = 40

// OnSharedStorage reports whether an absolute path is on a file system that other hosts can write to.
// It does not touch such a file system, whose server may be unreachable.
func OnSharedStorage(path string) bool {
	mountinfo, _ := os.ReadFile("/proc/self/mountinfo") // other systems have none
	return leadsInto(path, sharedMounts(string(mountinfo)))
}

// Boundary returns the nearest symbolic link or mount point at or above a clean absolute path, or "".
// It does not access a mount point, whose server may be unreachable.
func Boundary(path string) (boundary string) {
	mountinfo, _ := os.ReadFile("/proc/self/mountinfo") // other systems have none
	points := mountPoints(string(mountinfo), "")
	shared := sharedMounts(string(mountinfo))
	dir := "/"
	for name := range strings.SplitSeq(strings.TrimPrefix(path, "/"), "/") {
		dir = filepath.Join(dir, name)
		if leadsInto(dir, shared) {
			return dir
		}
		if _, err := os.Readlink(dir); err == nil || slices.Contains(points, dir) {
			boundary = dir
		}
	}
	return boundary
}

// sharedMounts returns the mount points of network and cluster file systems.
func sharedMounts(mountinfo string) []string {
	return mountPoints(mountinfo, "nfs", "cifs", "smb", "ceph", "lustre", "gfs2", "ocfs2", "gpfs", "beegfs", "fuse.", "9p", "virtiofs", "autofs")
}

// mountPoints returns those of the file systems whose type starts with one of kinds: see proc_pid_mountinfo(5).
func mountPoints(mountinfo string, kinds ...string) (points []string) {
	const mountPoint = 4
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(mountinfo) {
		mount, source, _ := strings.Cut(line, " - ")
		fields := strings.Fields(mount)
		isWanted := slices.ContainsFunc(kinds, func(kind string) bool { return strings.HasPrefix(source, kind) })
		if isWanted && len(fields) > mountPoint {
			points = append(points, unescape.Replace(fields[mountPoint]))
		}
	}
	return points
}

// leadsInto resolves path from the root down, and stops at the first of the mount points.
func leadsInto(path string, points []string) bool {
	dir := "/"
	rest := strings.Split(path, "/")
	for links := 0; !slices.Contains(points, dir); {
		if target, err := os.Readlink(dir); err == nil && links < maxLinks {
			links++
			if !filepath.IsAbs(target) {
				target = filepath.Join(filepath.Dir(dir), target)
			}
			dir = "/"
			rest = append(strings.Split(target, "/"), rest...)
		}
		if len(rest) == 0 {
			return false
		}
		dir = filepath.Join(dir, rest[0])
		rest = rest[1:]
	}
	return true
}
