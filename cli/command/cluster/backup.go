package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/localfile"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/text/textfile"
)

const backupCommands = `Related Commands:
  shoal volume backup              Back up a volume now
  shoal volume backups             List all backups of a volume
  shoal volume verify              Test a backup by restoring it to a temporary location
  shoal volume restore             Restore a volume, or some of its files
  shoal restore                    Restore the cluster state
  shoal volume restore-lost        Restore all volumes of lost nodes`

// BackupCommand returns `shoal backup`.
func BackupCommand(s *command.Shell) *command.Command {
	var (
		showKey    bool
		repository string
		f          = &command.Flags{}
	)
	f.Text(&repository, "repo", "Back up the state and the built images to this stored repository, without the volumes")
	f.Toggle(&showKey, "show-key", "Print the backup encryption key instead of creating a backup")
	return &command.Command{
		Name: "backup", Operands: "[OPTIONS] [FILE|-]", Short: "Back up the cluster state and all volumes, or set up scheduled backups",
		Commands: []*command.Command{listBackupsCommand(s), setUpBackupsCommand(s)},
		Long: "Without arguments, backs up all volumes and then the state, to the repository from 'shoal backup setup'.\n" +
			"Retention does not remove these backups.\n\n" +
			"With FILE, writes only the state, including secrets and certificates, encrypted with the cluster's backup key.\n" +
			"Print the key with 'shoal backup --show-key' and store it separately: 'shoal restore' requires it on a new host. The key never changes.\n" +
			"Managers also write hourly backups to the backups directory in their state directory.\n" +
			"An existing FILE is replaced only if it is a backup or empty.\n\n" + backupCommands,
		Flags: f, Min: 0, Max: 1,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			switch {
			case repository != "" && (showKey || len(args) > 0):
				return errors.New("--repo cannot be combined with FILE or --show-key")
			case repository != "":
				return backUpToRepository(ctx, s, api, repository)
			case showKey && len(args) > 0:
				return errors.New("--show-key cannot be combined with FILE")
			case showKey:
				key, err := api.BackupKey(ctx)
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(s.Out, key)
				return err
			case len(args) == 0:
				return backUpEverything(ctx, s, api)
			}
			return runBackup(ctx, s, api, args[0])
		}),
	}
}

func runBackup(ctx context.Context, s *command.Shell, api *client.Client, path string) error {
	if path == "-" {
		if s.Terminal().OutIs {
			return errors.New("refusing to write a backup to a terminal: specify a file or redirect standard output")
		}
		_, err := api.Backup(ctx, s.Out)
		return err
	}
	if err := checkBackupPath(ctx, api, path); err != nil {
		return err
	}
	// Beside the file, so that a backup which fails leaves the last one alone.
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return fmt.Errorf("cannot write the backup to %s: %w", path, err)
	}
	defer func() { _ = os.Remove(temp.Name()) }() // not there any more, if all goes well
	size, err := api.Backup(ctx, temp)
	if err == nil {
		err = temp.Sync()
	}
	if err = errors.Join(err, temp.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp.Name(), path); err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.Out, "Written to %s, %d bytes, verified by the manager.\nRestoring on a new host requires the key from 'shoal backup --show-key'. Store it separately from the backup.\n"+
		"Volume data is not included; see 'shoal volume backup --help'.\n", path, size)
	return err
}

const backupVerb = `'shoal backup' did not expect %[1]q, and wrote nothing
  Show the last backups:        shoal backup ls
  Restore a volume:             shoal volume restore VOLUME
  Restore the cluster state:    shoal restore --key-file KEY FILE
  Back up the cluster state:    shoal backup cluster.backup
  Write a file with this name:  shoal backup ./%[1]s`

const backupVolume = `%[1]s is a volume, but 'shoal backup FILE' saves only the cluster state
  Back up the volume's data:    shoal volume backup %[1]s
  Write a file with this name:  shoal backup ./%[1]s`

// checkBackupPath refuses an operand that is not meant as a file, and a file with other content.
func checkBackupPath(ctx context.Context, api *client.Client, path string) error {
	if isVerb(path) {
		return fmt.Errorf(backupVerb, path)
	}
	if filepath.Base(path) == path && isVolume(ctx, api, path) {
		return fmt.Errorf(backupVolume, path)
	}
	return localfile.CheckReplace(path, "backup", isBackup)
}

// isVolume ignores errors and waits only briefly, because listing needs a leader and must not hold up a backup.
func isVolume(ctx context.Context, api *client.Client, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	volumes, _ := api.ListVolumes(ctx, false)
	if slices.ContainsFunc(volumes, func(v volumespec.Volume) bool { return v.Name == name || v.Ref == name }) {
		return true
	}
	claims, _ := api.ListClaims(ctx) // a claim has no volume until a task uses it
	return slices.ContainsFunc(claims, func(c volumespec.ClaimStatus) bool { return c.Name == name })
}

// isBackup reads the unencrypted header, which package raftstore writes.
func isBackup(path string) bool {
	const maxHeaderBytes = 4 << 10
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	var header struct{ Format string }
	err = json.NewDecoder(io.LimitReader(file, maxHeaderBytes)).Decode(&header)
	return err == nil && header.Format == "shoal backup"
}

// RestoreCommand returns `shoal restore`.
func RestoreCommand(s *command.Shell) *command.Command {
	var (
		d       = daemonFlags{stateDir: defaultStateDir, engine: command.DefaultEngine, gossipPort: defaultGossipPort}
		keyFile string
		source  rebuildFlags
		f       = &command.Flags{}
	)
	f.Text(&keyFile, "key-file", "File containing the backup key from 'shoal backup --show-key'").Def("with FILE, the key that a manager keeps")
	f.Add(&address{p: &d.listen, port: "2377"}, "address", "listen-addr", "Listen address (format: IP[:PORT])").Def("the daemon's setting, " + nodeaddr.DefaultListenAddr)
	f.Add(&address{p: &d.advertise, port: "2377", asGiven: true}, "address", "advertise-addr", "Address advertised to other nodes (format: IP|INTERFACE[:PORT])")
	d.local(f)
	source.add(f)
	return &command.Command{
		Name: "restore", OnNode: true, Operands: "[OPTIONS] FILE|-", Short: "Restore a cluster from a backup, with this node as the only manager",
		Long: "Run on a host that is not in a cluster, on the cluster's only manager, or on a manager that has lost quorum.\n" +
			"Other managers in the backup become workers. Containers keep running and workers reconnect automatically.\n" +
			"With --from or --repo instead of FILE, the state comes from a repository, and 'shoal volume restore-lost' completes the\n" +
			"rebuild. 'shoal cluster create --from' does all of that over SSH.",
		Flags: f, Min: 0, Max: 1, Reports: true,
		Run: func(ctx context.Context, args []string) error {
			switch {
			case len(args) == 1 && source == rebuildFlags{}:
				return runRestore(ctx, s, args[0], keyFile, d, f)
			case len(args) == 1 || (source.url == "") == (source.recoveryFile == ""):
				return errors.New("specify one of FILE, --from, and --repo with --password-file")
			}
			return source.run(ctx, s, keyFile, d, f)
		},
	}
}

// connectToRestore connects to the node that becomes the only manager, and starts its daemon if necessary.
func connectToRestore(ctx context.Context, s *command.Shell, d daemonFlags, f *command.Flags) (*client.Client, error) {
	if err := s.ConfirmLocal("become the only manager of the cluster"); err != nil {
		return nil, err
	}
	if err := ensureDaemon(ctx, s, d, f); err != nil {
		return nil, err
	}
	return s.Connect()
}

func runRestore(ctx context.Context, s *command.Shell, path, keyFile string, d daemonFlags, f *command.Flags) error {
	var key []byte
	if keyFile != "" {
		text, err := os.ReadFile(keyFile)
		if err != nil {
			return err
		}
		key = textfile.ToUTF8(text)
	}
	in := s.In
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		in = file
	}
	api, err := connectToRestore(ctx, s, d, f)
	if err != nil {
		return err
	}
	o := client.RestoreOptions{Key: strings.TrimSpace(string(key)), ListenAddr: nodeaddr.ExplicitListenAddr(d.listen), AdvertiseAddr: d.advertise}
	if _, err := api.Restore(ctx, in, o); err != nil {
		return err
	}
	_, err = fmt.Fprintln(s.Out, "Restored: this node is the only manager of its cluster. Run 'shoal node ls' to see which nodes have reconnected.\n"+
		accessAfterRestore(ctx, api)+"\n"+
		"Tasks with volumes start only when all nodes have reconnected or have been removed with 'shoal node rm'.\n"+
		"To add managers, run 'shoal join-token manager' and follow the instructions, or promote workers with 'shoal node promote NODE'.")
	return err
}

// accessAfterRestore says what has become of the credentials. A daemon of the last release does not report it.
func accessAfterRestore(ctx context.Context, manager *client.Client) string {
	cluster, err := manager.InspectSwarm(ctx)
	switch {
	case err != nil || cluster.AccessSuspended == nil:
		return "Review the tokens, certificates and logins with 'shoal token confirm'."
	case *cluster.AccessSuspended:
		return "Tokens, certificates and logins are suspended, because this node may not know all revocations. The join tokens are new.\n" +
			"Repeat the revocations and rotations since the backup, then run 'shoal token confirm'."
	}
	return "This manager has kept its credentials, registry logins, nodes and rotated secrets, so what was revoked stays revoked.\n" +
		"To give a service the backup's value of such a secret, run 'shoal service rollback SERVICE'."
}
