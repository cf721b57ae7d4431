package cli

import (
	"slices"

	"shoal/cli/command"
	"shoal/cli/command/app"
	"shoal/cli/command/auth"
	"shoal/cli/command/cluster"
	"shoal/cli/command/container"
	"shoal/cli/command/git"
	"shoal/cli/command/image"
	"shoal/cli/command/job"
	"shoal/cli/command/network"
	"shoal/cli/command/node"
	"shoal/cli/command/notification"
	"shoal/cli/command/quota"
	"shoal/cli/command/route"
	"shoal/cli/command/secret"
	"shoal/cli/command/service"
	"shoal/cli/command/stack"
	"shoal/cli/command/system"
	"shoal/cli/command/ui"
	"shoal/cli/command/volume"
	"shoal/cli/project"
)

// tree is every command of shoal.
func tree(s *command.Shell, daemon cluster.DaemonFunc) *command.Command {
	root := &command.Command{
		Name:  "shoal",
		Short: "A Docker-compatible container orchestrator",
		Flags: s.GlobalFlags(),
		Commands: slices.Concat(
			withTopic("Cluster Commands",
				cluster.InitCommand(s), cluster.JoinCommand(s), cluster.JoinTokenCommand(s), cluster.LeaveCommand(s), node.Command(s), cluster.UpdateCommand(s), cluster.Command(s), auth.ContextCommand(s), cluster.MigrateCommand(s)),
			withTopic("Application Commands",
				stack.DeployCommand(s), stack.UpCommand(s), system.ListCommand(s), stack.RollbackCommand(s), stack.CloneCommand(s), stack.Command(s), stack.EnvCommand(s), app.Command(s), git.Command(s, nested(s)), service.Command(s), route.Command(s),
				service.AutoscaleCommand(s), image.Command(s), job.Command(s), network.Command(s), volume.Command(s), secret.Command(s, secret.Secret), secret.Command(s, secret.Config), service.RebalanceCommand(s)),
			withTopic("Task Commands",
				system.PsCommand(s), container.RunCommand(s, stack.ProfileLoader),
				container.LogsCommand(s), container.ExecCommand(s), container.AttachCommand(s), container.CopyCommand(s), container.TopCommand(s), container.StatsCommand(s), container.PortForwardCommand(s)),
			withTopic("Troubleshooting Commands",
				system.ProblemsCommand(s), stack.HistoryCommand(s), system.StatusCommand(s), ui.Command(s), system.WhyCommand(s), system.DoctorCommand(s), cluster.PreflightCommand(s), system.EventsCommand(s),
				notification.Command(s)),
			withTopic("Security Commands",
				auth.LoginCommand(s), auth.LogoutCommand(s),
				auth.Command(s), auth.ProviderCommand(s), image.RegistryCommand(s), quota.Command(s), cluster.CertificateCommand(s), auth.WhoamiCommand(s), cluster.CACommand(s), cluster.UnlockCommand(s), cluster.UnlockKeyCommand(s), cluster.AuditCommand(s)),
			withTopic("Backup and Recovery Commands",
				cluster.BackupCommand(s), cluster.RestoreCommand(s), cluster.RecoverCommand(s)),
			withTopic("Other Commands",
				cluster.DaemonCommand(s, daemon), system.VersionCommand(s), completionCommand(s)),
		),
	}
	s.AddCommonFlags(root.Link())
	project.AddSuggestions(s, root)
	return root
}

// withHelp adds what only the help and the manual show. Other runs do not pay for it.
func withHelp(root *command.Command) *command.Command {
	addExamples(root, Examples())
	addFlagTopics(root)
	return root
}

// withTopic lists commands under one heading in the help.
func withTopic(topic string, commands ...*command.Command) []*command.Command {
	for _, c := range commands {
		c.Topic = topic
	}
	return commands
}
