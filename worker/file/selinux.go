package file

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

const (
	selinuxAttribute = "security.selinux"
	// containerLabel is the label that Docker's "z" mount option sets. Only files
	// get it, so a container cannot browse the directories of other tasks.
	containerLabel = "system_u:object_r:container_file_t:s0"
)

func selinuxEnabled() bool {
	_, err := os.Stat("/sys/fs/selinux/enforce")
	return err == nil
}

// labelForContainers lets containers that SELinux confines read the files.
func labelForContainers(paths []string) error {
	for _, path := range paths {
		err := unix.Lsetxattr(path, selinuxAttribute, []byte(containerLabel), 0)
		// EINVAL: the policy has no container types, so it confines no container.
		// ENOTSUP: the operator has mounted the directory with a fixed context.
		if err != nil && !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENOTSUP) {
			return fmt.Errorf("set SELinux label %s on %s: %w", containerLabel, path, err)
		}
	}
	return nil
}
