package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/load/checkout"
	"shoal/cli/load/recovery"
	"shoal/cli/localfile"
)

const setupHelp = `URL is s3://ENDPOINT/BUCKET[/PREFIX], or a directory on a network share that all nodes have mounted.
Creates the repository and its secrets, tests it from every node, and waits for the first backup of the cluster's
state and of all volumes. From then on, the state is backed up every hour and each volume every day.

The recovery file has all that 'shoal cluster create --from' needs after the loss of every host. It opens all backups,
so keep it in a safe place. Without URL, the command only writes that file again.

On a terminal, it asks for the keys of the bucket. Otherwise it reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY,
AWS_SESSION_TOKEN and AWS_REGION. It is safe to repeat, and new keys replace the stored ones.`

// backupSetup is a run of `shoal backup setup`.
type backupSetup struct {
	s                                   *command.Shell
	request                             volumespec.BackupSetup
	file, credentialsFile, passwordFile string
	isDetached                          bool
}

func setUpBackupsCommand(s *command.Shell) *command.Command {
	b := &backupSetup{s: s, file: recovery.DefaultName}
	f := &command.Flags{}
	f.Text(&b.file, "file", "Path of the recovery file, or - for standard output")
	f.Text(&b.credentialsFile, "credentials-file", "File with the lines AWS_ACCESS_KEY_ID=VALUE and AWS_SECRET_ACCESS_KEY=VALUE")
	f.Text(&b.passwordFile, "password-file", "File with the password of an existing repository").Def("a generated one")
	f.Toggle(&b.request.AllowLocal, "allow-local", "Accept a directory on a node's own disk, whose backups are lost with that node")
	f.Toggle(&b.request.Init, "init", "Initialize a missing repository even if it has had backups")
	f.Toggle(&b.isDetached, "detach,d", "Do not wait for the first backups")
	return &command.Command{
		Name: "setup", Operands: "[OPTIONS] [URL]", Short: "Set up scheduled backups of everything, and write the recovery file",
		Long: setupHelp, Flags: f, Max: 1,
		Run: func(ctx context.Context, args []string) (err error) {
			run := b.rewriteFile
			switch {
			case len(args) == 1:
				run = b.setUp
				b.request.URL, err = repositoryURL(args[0])
			case f.Changed("credentials-file", "password-file", "allow-local", "init"):
				err = errors.New("these options require the URL of the repository; see 'shoal backup setup --help'")
			}
			if err != nil {
				return err
			}
			return s.Connected(func(ctx context.Context, api *client.Client, _ []string) error { return run(ctx, api) })(ctx, args)
		},
	}
}

func (b *backupSetup) rewriteFile(ctx context.Context, api *client.Client) error {
	repositories, err := api.ListRepositories(ctx)
	if err != nil {
		return err
	}
	if len(repositories) == 0 {
		return errors.New("backups are not set up yet: run 'shoal backup setup s3://ENDPOINT/BUCKET'")
	}
	// One file is enough, because the state has the secrets of the other repositories.
	withState := slices.IndexFunc(repositories, func(r volumespec.RepositoryStatus) bool { return r.Cluster != nil })
	chosen := repositories[max(withState, 0)]
	secrets, err := api.Recovery(ctx, chosen.Name)
	if err != nil {
		return err
	}
	if chosen.Backups.Last.ID == "" {
		b.s.Warn([]string{"Repository " + chosen.Name + " has no backup of the cluster's state yet; run 'shoal backup'."})
	}
	return b.saveFile(ctx, api, secrets)
}

func (b *backupSetup) setUp(ctx context.Context, api *client.Client) error {
	if err := b.checkFile(ctx, api); err != nil {
		return err
	}
	if err := b.readSecrets(ctx); err != nil {
		return err
	}
	fmt.Fprintf(b.s.Err, "Testing %s from every node.\n", b.request.URL)
	secrets, err := api.CheckBackupSetup(ctx, b.request)
	if err != nil {
		return err
	}
	// Before the first backup, so that none exists that only the cluster can open.
	if err := b.saveFile(ctx, api, secrets); err != nil {
		return err
	}
	result, err := api.SetUpBackups(ctx, b.request)
	if err != nil {
		return fmt.Errorf("%w; repeat the command to finish the setup", err)
	}
	b.printResult(result)
	if b.isDetached {
		return nil
	}
	return awaitScheduledBackups(ctx, b.s, api, result.Repository.Name)
}

func (b *backupSetup) checkFile(ctx context.Context, api *client.Client) error {
	cluster, err := api.InspectSwarm(ctx)
	if err != nil || b.file == "-" {
		return err
	}
	return withFileFlag(recovery.CheckPath(b.file, cluster.ID))
}

func withFileFlag(err error) error {
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	return nil
}

func (b *backupSetup) readSecrets(ctx context.Context) (err error) {
	if b.passwordFile != "" {
		b.request.Password, err = localfile.ReadStream(b.passwordFile, b.s.In, localfile.MaxSize)
		if err == nil && len(b.request.Password) == 0 {
			err = errors.New("it is empty")
		}
		if err != nil {
			return fmt.Errorf("--password-file: %s: %w", localfile.DisplayName(b.passwordFile), err)
		}
	}
	b.request.Credentials, err = readBucketKeys(ctx, b.s, b.request.URL, b.credentialsFile)
	return err
}

func (b *backupSetup) saveFile(ctx context.Context, api *client.Client, r volumespec.Recovery) error {
	key, err := api.BackupKey(ctx)
	if err != nil {
		return err
	}
	file := recovery.File{Cluster: r.Cluster, Repository: r.URL, Password: string(r.Password), Credentials: r.Credentials, BackupKey: key}
	if b.file == "-" {
		text, err := file.Marshal()
		if err == nil {
			_, err = b.s.Out.Write(text)
		}
		b.s.Out = b.s.Err // the output has nothing but the file
		return err
	}
	if err := file.Save(b.file); err != nil {
		return withFileFlag(err)
	}
	fmt.Fprintf(b.s.Out, "Wrote %s. You cannot rebuild without it, and it opens all backups: keep it in a safe place outside the cluster.\n", b.file)
	switch isInCheckout, err := checkout.Exclude(b.file); {
	case err != nil:
		b.s.Warn([]string{fmt.Sprintf("Move it out of this Git checkout, which cannot be made to ignore it: %v", err)})
	case isInCheckout:
		fmt.Fprintln(b.s.Out, "Git ignores it in this checkout.")
	}
	switch isInContext, err := checkout.ExcludeFromBuilds(b.file); {
	case err != nil:
		b.s.Warn([]string{fmt.Sprintf("Move it out of this directory, where 'docker build' may copy it into an image: %v", err)})
	case isInContext:
		fmt.Fprintln(b.s.Out, "It is listed in .dockerignore, so that no image gets it.")
	}
	return nil
}

func (b *backupSetup) printResult(result volumespec.BackupSetupResult) {
	r := result.Repository
	secrets := slices.DeleteFunc([]string{r.PasswordSecret, r.CredentialsSecret}, func(name string) bool { return name == "" })
	fmt.Fprintf(b.s.Out, "Stored repository %s (secrets: %s). These nodes can write and read it: %s.\n",
		r.Name, strings.Join(secrets, ", "), strings.Join(result.Nodes.Passed, ", "))
	if skipped := result.Nodes.Skipped; len(skipped) > 0 {
		b.s.Warn([]string{"Not tested, because they are down or run an earlier version: " + strings.Join(skipped, ", ") + "."})
	}
	if len(result.Updated) > 0 {
		fmt.Fprintf(b.s.Out, "These services restart with the new secrets: %s.\n", strings.Join(result.Updated, ", "))
	}
}
