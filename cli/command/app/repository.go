package app

import "shoal/cli/command"

func repositoryCommands(*command.Shell) []*command.Command { return nil }
