package stack

import (
	"slices"

	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/compose"
)

// projectPaths returns the relative paths in which the files keep data.
func projectPaths(s *command.Shell, d *deployFlags) []stackspec.ProjectPath {
	project, ok := d.source.(*compose.Project)
	if !ok || len(project.DataPaths) == 0 {
		return nil
	}
	if d.stored == nil { // the cluster is older than both
		return nil
	}
	paths := slices.Clone(project.DataPaths)
	for i := range paths {
		paths[i].OnNode = s.Host.Socket() != ""
	}
	return paths
}
