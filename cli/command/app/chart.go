package app

import "shoal/cli/command"

func chartCommands(*command.Shell) []*command.Command { return nil }
