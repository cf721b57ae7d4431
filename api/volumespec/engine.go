package volumespec

import "strings"

// OnLocalDisk reports whether an engine volume with this driver and these options keeps
// its data on the node. The local driver can also mount file servers and memory.
func OnLocalDisk(driver string, options map[string]string) bool {
	if driver != "" && driver != "local" || strings.Contains(","+options["o"], ",addr=") {
		return false
	}
	for _, kind := range []string{"nfs", "cifs", "smb", "ceph", "glusterfs", "lustre", "fuse", "9p", "virtiofs", "tmpfs"} {
		if strings.HasPrefix(options["type"], kind) {
			return false
		}
	}
	return true
}
