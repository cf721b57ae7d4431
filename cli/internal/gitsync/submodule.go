package gitsync

import (
	"fmt"
	"path/filepath"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
)

// checkSubmodules refuses the mounts that would lack files, because the checkout in dir has none of its submodules.
func checkSubmodules(dir string, submodules []string, services []stackspec.Service) error {
	for _, name := range submodules {
		path := filepath.Join(dir, name)
		for _, service := range services {
			for _, m := range service.TaskTemplate.ContainerSpec.Mounts {
				isOfCheckout := m.Type == mount.TypeBind && contains(dir, m.Source)
				overlaps := contains(path, m.Source) || contains(m.Source, path)
				if isOfCheckout && overlaps {
					return fmt.Errorf("service %s: the mount at %s needs the submodule %s, which a source does not fetch: commit its files, or put them in an image",
						service.Name, m.Target, name)
				}
			}
		}
	}
	return nil
}

func contains(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}
