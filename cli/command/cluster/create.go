package cluster

import (
	"context"
	"errors"
	"net/mail"
	"strconv"
	"time"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/load/recovery"
	"shoal/cli/workflow/provision"
)

const createHelp = `Logs in with your ssh command, as root or with sudo. Checks all hosts and prints a plan. Then installs Docker, rsync,
restic and shoal where they are missing, opens shoal's ports in the hosts' firewalls, forms the cluster, tests its
network and ports 80 and 443, and makes it the default of this user's commands.
A host that the others cannot reach becomes a worker. After a failure, run the same command again to continue.
With --from, it rebuilds a cluster that has lost its hosts: the state, images and volumes return from the backups, on
any number of hosts with any names.`

const upgradeHelp = `Installs this program, or --binary, over SSH: on the managers with the leader last, and then on the workers.
Containers keep running. The next node follows when 'shoal status' passes, and the first problem stops the run.
After a failure, run the same command again to continue. The upgrade is not finalized.
Name the nodes that did not come from 'shoal cluster create' or 'shoal node add'; their destinations are then remembered.
Run it with --dry-run first, which also prints the upgrade notes that apply to this cluster.`

func clusterCreateCommand(s *command.Shell) *command.Command {
	var setup provision.Setup
	var managers, from, backup string
	var isTrial bool
	f := &command.Flags{}
	setup.AddFlags(f)
	s.AddContextName(f)
	f.Func(func(text string) error {
		if parsed, err := mail.ParseAddress(text); err != nil || parsed.Address != text {
			return errors.New("must be a plain address such as admin@example.com")
		}
		setup.ACMEEmail = text
		return nil
	}, "address", "acme-email", "Order certificates with this contact, and accept the authority's terms")
	f.Choice(&setup.Encrypt, "encrypt", "Traffic between nodes to encrypt", api.EncryptAll, api.EncryptNone).Def(api.EncryptAll)
	f.Choice(&managers, "managers", "Number of managers", "1", "3", "5").Def("3 from three hosts, 5 from seven")
	f.Text(&from, "from", "Rebuild a lost cluster from the recovery file of 'shoal backup setup', or - for standard input")
	f.Text(&backup, "backup", "ID of the backup of the state to rebuild from").Def("the newest")
	f.Toggle(&isTrial, "trial", trialUsage)
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] [USER@]HOST[:PORT]...", Short: "Create a cluster on hosts that you reach with SSH",
		Long: createHelp, Flags: f, Min: 1, Max: -1,
		Run: func(ctx context.Context, hosts []string) error {
			if s.Root.Flags.Changed("host", "context") {
				return errors.New("--host and --context select an existing cluster: omit them, or use 'shoal node add'")
			}
			setup.Roles.Managers, _ = strconv.Atoi(managers) // 0 without the flag
			switch {
			case from == "" && (backup != "" || isTrial):
				return errors.New("--backup and --trial require --from")
			case isTrial && f.Changed("acme-email", "name"):
				return errors.New("a trial orders no certificates and gets no context: omit --acme-email and --name")
			case from == "":
				return provision.Create(ctx, s, setup, hosts)
			case f.Changed("encrypt"):
				return errors.New("a rebuilt cluster keeps its encryption: omit --encrypt, and change it afterwards with 'shoal update --encrypt'")
			}
			file, err := recovery.Read(from, s.In)
			if err != nil {
				return err
			}
			return provision.Rebuild(ctx, s, setup, provision.Source{File: file, Backup: backup, IsTrial: isTrial}, hosts)
		},
	}
}

func clusterUpgradeCommand(s *command.Shell) *command.Command {
	var options provision.Options
	var backup string
	f := &command.Flags{}
	options.AddFlags(f)
	f.Text(&backup, "backup", "File for the backup of the cluster state").Def("before-upgrade-TIME.backup")
	return &command.Command{
		Name: "upgrade", Operands: "[OPTIONS] [[USER@]HOST[:PORT]...]", Short: "Upgrade shoal on all nodes, one at a time",
		Long: upgradeHelp, Flags: f, Max: -1,
		Run: s.Connected(func(ctx context.Context, manager *client.Client, hosts []string) error {
			switch backup {
			case "-":
				return command.BadFlag("backup", backup, "must be a file")
			case "":
				backup = time.Now().Format("before-upgrade-20060102-150405.backup")
			}
			return provision.Upgrade(ctx, s, manager, options, hosts, func() error { return runBackup(ctx, s, manager, backup) })
		}),
	}
}

// pathAgentCommand is what `cluster create` and `node add` run on the hosts.
func pathAgentCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: provision.AgentCommand, Hidden: true, Short: "Test the cluster port for 'shoal cluster create'",
		Run: func(ctx context.Context, _ []string) error { return provision.ServeProbes(ctx, s.In, s.Out) },
	}
}
