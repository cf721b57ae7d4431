package cluster

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"time"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/load/recovery"
	"shoal/cli/progress"
	"shoal/internal/text/textfile"
)

func backUpToRepository(ctx context.Context, s *command.Shell, api *client.Client, name string) error {
	o, err := api.BackupCluster(ctx, name)
	if err != nil {
		return err
	}
	return progress.WaitOperations(ctx, s, api, progress.WaitFlags{}, o)
}

// rebuildFlags are the flags of a restore from a repository.
type rebuildFlags struct {
	recoveryFile, url, passwordFile, credentialsFile, backup string
	isTrial                                                  bool
}

func (r *rebuildFlags) add(f *command.Flags) {
	f.Text(&r.recoveryFile, "from", "Recovery file from 'shoal backup setup', or - for standard input")
	f.Text(&r.url, "repo", "Repository to restore from: s3:ENDPOINT/BUCKET[/PREFIX], or an absolute directory on the node")
	f.Text(&r.passwordFile, "password-file", "File containing the repository's password")
	f.Text(&r.credentialsFile, "credentials-file", "File with the lines AWS_ACCESS_KEY_ID=VALUE and AWS_SECRET_ACCESS_KEY=VALUE")
	f.Text(&r.backup, "backup", "ID of the backup in the repository").Def("the newest")
	f.Toggle(&r.isTrial, "trial", trialUsage)
}

const trialUsage = "Test the backups beside the living cluster: only read the repository, and let no task reach the outside"

// request reads the recovery file, or the files that stand for it.
func (r *rebuildFlags) request(s *command.Shell, keyFile string) (request volumespec.Rebuild, _ error) {
	if r.recoveryFile != "" {
		if keyFile != "" || r.passwordFile != "" || r.credentialsFile != "" {
			return request, errors.New("the file in --from has the key, the password and the credentials: omit the other files")
		}
		file, err := recovery.Read(r.recoveryFile, s.In)
		return file.Rebuild(), err
	}
	if keyFile == "" || r.passwordFile == "" {
		return request, errors.New("--repo requires --password-file and --key-file")
	}
	request.URL = r.url
	err := errors.Join(
		readInto(&request.Key, keyFile), readInto(&request.Password, r.passwordFile), readInto(&request.Credentials, r.credentialsFile))
	request.Key = string(textfile.ToUTF8([]byte(request.Key)))
	request.Credentials = string(textfile.ToUTF8([]byte(request.Credentials)))
	request.PasswordBase64 = base64.StdEncoding.EncodeToString([]byte(request.Password))
	return request, err
}

func (r *rebuildFlags) run(ctx context.Context, s *command.Shell, keyFile string, d daemonFlags, f *command.Flags) error {
	request, err := r.request(s, keyFile)
	if err != nil {
		return err
	}
	request.Backup = r.backup
	request.Trial = r.isTrial
	request.ListenAddr = d.listen
	request.AdvertiseAddr = d.advertise
	api, err := connectToRestore(ctx, s, d, f)
	if err != nil {
		return err
	}
	backup, err := api.Rebuild(ctx, request)
	if err != nil {
		return err
	}
	s.Report(backup)
	_, err = fmt.Fprintf(s.Out, `Restored backup %s of %s: this node is the only manager. Backups are paused until you finish:
  1. Remove the lost nodes: 'shoal node ls', then 'shoal node rm --force ID...'.
  2. Add hosts with 'shoal join-token manager', and the node labels that your services need.
  3. Run 'shoal volume restore-lost'.
%s
`, backup.ID, backup.TakenAt.UTC().Format(time.RFC3339), accessAfterRestore(ctx, api))
	return err
}

// readInto reads a file, unless path is empty.
func readInto(text *string, path string) error {
	if path == "" {
		return nil
	}
	data, err := os.ReadFile(path)
	*text = string(data)
	return err
}
