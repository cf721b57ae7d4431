package recovery

import (
	"fmt"

	"shoal/cli/localfile"
	"shoal/internal/host/durable"
)

// CheckPath refuses a path that has anything but a recovery file of this cluster.
func CheckPath(path, cluster string) error {
	return localfile.CheckReplace(path, "recovery file of this cluster", func(path string) bool {
		old, err := Load(path)
		return err == nil && old.Cluster == cluster
	})
}

// Save writes the file with mode 0600. It replaces no file that may be the only way to open some backups.
func (f File) Save(path string) error {
	if err := CheckPath(path, f.Cluster); err != nil {
		return err
	}
	if old, err := Load(path); err == nil && old.Password != f.Password {
		return fmt.Errorf("%s has another password, which its backups need: specify another path", path)
	}
	data, err := f.Marshal()
	if err != nil {
		return err
	}
	return durable.Write(path, data)
}
