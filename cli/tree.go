package cli

import "slices"

// tree is every command of shoal.
func (s *shell) tree() *command {
	root := &command{
		name:  "shoal",
		short: "A Docker-compatible container orchestrator",
		flags: s.globalFlags(),
		commands: slices.Concat(
			withTopic("Cluster Commands", s.initCommand(), s.joinCommand(), s.joinTokenCommand(), s.leaveCommand(), s.nodeCommand(), s.updateCommand(), s.clusterCommand()),
			withTopic("Application Commands", s.stackCommand(), s.serviceCommand(), s.networkCommand(), s.valueCommand(secretKind), s.valueCommand(configKind), s.rebalanceCommand()),
			withTopic("Task Commands", s.logsCommand(), s.execCommand(), s.attachCommand(), s.copyCommand(), s.topCommand(), s.statsCommand(), s.portForwardCommand()),
			withTopic("Troubleshooting Commands", s.statusCommand(), s.whyCommand(), s.doctorCommand(), s.preflightCommand()),
			withTopic("Security Commands", s.certificateCommand(), s.caCommand(), s.unlockCommand(), s.unlockKeyCommand(), s.auditCommand()),
			withTopic("Backup and Recovery Commands", s.backupCommand(), s.restoreCommand(), s.recoverCommand()),
			withTopic("Other Commands", s.daemonCommand(), s.versionCommand(), s.completionCommand()),
		),
	}
	return root.link()
}

// withTopic lists commands under one heading in the help.
func withTopic(topic string, commands ...*command) []*command {
	for _, c := range commands {
		c.topic = topic
	}
	return commands
}
