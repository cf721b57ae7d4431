// Package app implements "shoal app": Helm charts and their releases.
package app

import (
	"slices"

	"shoal/cli/command"
)

// Command returns "shoal app".
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "app", Short: "Manage applications packaged as Helm charts",
		Commands: slices.Concat(refuseNamespace(releaseCommands(s)), chartCommands(s), repositoryCommands(s)),
	}
}
