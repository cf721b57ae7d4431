package app

import "shoal/cli/command"

func releaseCommands(*command.Shell) []*command.Command { return nil }
