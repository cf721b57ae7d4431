package gitsync

import (
	"path/filepath"

	"shoal/cli/load/problem"
	"shoal/cli/localfile"
)

// checkSubmodules refuses the mounts that would lack files, because the checkout in dir has none of its submodules.
func checkSubmodules(dir string, submodules []string, mounts []problem.MountGap) error {
	for _, name := range submodules {
		path := filepath.Join(dir, name)
		for _, m := range mounts {
			overlaps := contains(path, m.Source) || contains(m.Source, path)
			if contains(dir, m.Source) && overlaps {
				return localfile.ContentErrorf("%sthe mount at %s needs the submodule %s, which a source does not fetch: commit its files, or put them in an image",
					m.Place, m.Target, name)
			}
		}
	}
	return nil
}

func contains(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}
