package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/internal/text/spelling"
)

const onlyUsage = "Do not restore the other volumes that were captured with it"

func repositoryFlags(f *command.Flags) *volumespec.Repository {
	r := &volumespec.Repository{}
	f.Text(&r.URL, "repo", "Name of a stored repository, an absolute directory on the node, or s3:ENDPOINT/BUCKET[/PREFIX]").
		Def("the volume's, or the only one")
	f.Text(&r.PasswordSecret, "password-secret", "Secret that holds the repository's password (required with a URL)")
	f.Text(&r.CredentialsSecret, "credentials-secret", "Secret with the lines AWS_ACCESS_KEY_ID=VALUE and AWS_SECRET_ACCESS_KEY=VALUE")
	return r
}

// resolveRepository completes the flags of a repository: it recognizes the name of a stored one, and
// supplies the default for a volume, which may be "".
func resolveRepository(ctx context.Context, api *client.Client, r *volumespec.Repository, volume string) (err error) {
	hasSecrets := r.PasswordSecret != "" || r.CredentialsSecret != ""
	switch {
	case r.URL == "" && !hasSecrets:
		r.Name, err = defaultRepository(ctx, api, volume)
		return err
	case r.URL != "" && r.PasswordSecret == "" && !strings.ContainsAny(r.URL, "/:"):
		r.Name = r.URL
		r.URL = ""
		return nil
	}
	return checkURL(r)
}

// defaultRepository returns the name of the only stored repository, or of the one in the schedule of a volume or its claim.
func defaultRepository(ctx context.Context, api *client.Client, volume string) (string, error) {
	repositories, err := api.ListRepositories(ctx)
	switch {
	case err != nil:
		return "", err
	case len(repositories) == 0:
		return "", errors.New("--repo is required: name a directory or s3:ENDPOINT/BUCKET, or store one with 'shoal backup setup URL'")
	case len(repositories) == 1:
		return repositories[0].Name, nil
	}
	claim := volume
	if v, err := api.InspectVolume(ctx, volume); err == nil { // a claim may have no volume, and a restore creates one
		if v.BackupTo != "" {
			return v.BackupTo, nil
		}
		claim = v.Name
	}
	var choices []string
	for _, r := range repositories {
		if slices.Contains(r.Claims, claim) {
			return r.Name, nil
		}
		choices = append(choices, "--repo "+r.Name)
	}
	return "", errors.New("the cluster has several repositories: add " + strings.Join(choices, " or "))
}

func checkURL(r *volumespec.Repository) error {
	switch {
	case r.URL == "":
		return errors.New("--repo is required: name a directory or s3:ENDPOINT/BUCKET")
	case r.PasswordSecret == "":
		return errors.New("--password-secret is required: store the repository's password with 'shoal secret create'")
	}
	return nil
}

func backup(s *command.Shell) *command.Command {
	f := &command.Flags{}
	repository := repositoryFlags(f)
	f.Toggle(&repository.Init, "init", "Initialize a missing repository even if its URL has had backups")
	return &command.Command{
		Name: "backup", Operands: "[OPTIONS] VOLUME", Short: "Back up a volume to a directory or S3",
		Long: "Takes a snapshot, stores it with restic, which the volume's node needs, and reads it back.\n" +
			"The other volumes that its tasks write to are captured at the same instant, and stored too.\n" +
			"A missing repository is initialized, unless its URL has had backups.\n" +
			"Keep a copy of the password outside the cluster: the backup cannot be read without it." + exitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "volume", Reports: true,
		Run: operation(s, f, func(ctx context.Context, api *client.Client, args []string) (o volumespec.Operation, err error) {
			if err := resolveRepository(ctx, api, repository, args[0]); err != nil {
				return o, err
			}
			return api.BackupVolume(ctx, args[0], *repository)
		}),
	}
}

func restore(s *command.Shell) *command.Command {
	f := &command.Flags{}
	r := volumespec.Restore{Repository: repositoryFlags(f)}
	f.Text(&r.Backup, "backup", "ID of the backup, from 'shoal volume backups'").Def("the newest")
	f.Text(&r.From, "from", "Name of the volume that was backed up").Def("VOLUME")
	f.Text(&r.Node, "node", "Node to restore on").Def("the volume's node")
	f.Toggle(&r.Only, "only", onlyUsage)
	return &command.Command{
		Name: "restore", Operands: "[OPTIONS] VOLUME", Short: "Restore a volume, or some of its files, from a backup",
		Long: "A volume that does not exist is created. Otherwise its tasks are restarted, and its previous data goes to the trash.\n" +
			"The volumes that were captured with it are restored too. If the newest backup is doubtful, --backup is required." + pathHelp + exitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "volume", Reports: true,
		Run: restoreOperation(s, f, func(ctx context.Context, api *client.Client, args []string) (_ volumespec.Restore, err error) {
			if err := resolveRepository(ctx, api, r.Repository, cmp.Or(r.From, args[0])); err != nil {
				return r, err
			}
			r.Node, err = nodeRef(ctx, api, r.Node)
			return r, err
		}),
	}
}

func listBackups(s *command.Shell) *command.Command {
	var (
		l    command.ListFlags
		node string
		f    = &command.Flags{}
	)
	repository := repositoryFlags(f)
	f.Text(&node, "node", "Node that reads the repository")
	l.Add(f, "IDs", "id", "volume")
	f.Toggle(&l.NoTrunc, "no-trunc", "Do not truncate output")
	return &command.Command{
		Name: "backups", Operands: "[OPTIONS] [VOLUME]", Short: "List the backups in a repository",
		Flags: f, Max: 1, Completes: "volume",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) (err error) {
			if err := resolveRepository(ctx, api, repository, strings.Join(args, "")); err != nil {
				return err
			}
			if node, err = nodeRef(ctx, api, node); err != nil {
				return err
			}
			backups, err := api.ListVolumeBackups(ctx, volumespec.ListBackups{Repository: *repository, Node: node})
			if err != nil {
				return err
			}
			for _, b := range backups {
				if b.Unreadable {
					s.Warn([]string{"backup " + b.ID + ` is unreadable; examine the repository with "restic check"`})
				}
			}
			if hint := unknownNameHint(ctx, api, strings.Join(args, ""), backups); hint != "" {
				fmt.Fprintln(s.Err, hint)
			}
			filter := l.Filter.Value()
			backups = slices.DeleteFunc(backups, func(b volumespec.Backup) bool {
				isOfAnother := len(args) > 0 && !isNamed(b, args[0])
				return b.Unreadable || isOfAnother || !hasPrefix(filter, "id", b.ID) || !equals(filter, "volume", b.Volume)
			})
			s.Report(backups)
			return format.Write(s.Out, format.Backups(), l.Format, l.Quiet, format.BackupRows(backups, !l.NoTrunc && !l.Quiet, time.Now()))
		}),
	}
}

// unknownNameHint returns "" unless name is neither a volume, nor a claim, nor in one of the backups.
func unknownNameHint(ctx context.Context, api *client.Client, name string, backups []volumespec.Backup) string {
	if name == "" || slices.ContainsFunc(backups, func(b volumespec.Backup) bool { return isNamed(b, name) }) {
		return ""
	}
	if _, err := api.InspectVolume(ctx, name); !errdefs.IsNotFound(err) {
		return ""
	}
	if _, err := api.InspectClaim(ctx, name); !errdefs.IsNotFound(err) {
		return ""
	}
	var names []string
	volumes, _ := api.ListVolumes(ctx, false) // only for suggestions
	for _, v := range volumes {
		names = append(names, v.Name)
	}
	for _, b := range backups {
		names = append(names, b.Volume)
	}
	hint := fmt.Sprintf("No volume is named %q, and the repository has no backup of that name.", name)
	if meant := similarVolumes(name, names); len(meant) > 0 {
		return hint + " Did you mean " + strings.Join(meant, " or ") + "?"
	}
	return hint + " See 'shoal volume ls'."
}

// similarVolumes returns the volumes of a stack called name, those that a compose file calls name, or else likely typos.
func similarVolumes(name string, names []string) (meant []string) {
	const maxSuggestions = 5
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, candidate := range names {
		if strings.HasPrefix(candidate, name+"_") || strings.HasSuffix(candidate, "_"+name) {
			meant = append(meant, candidate)
		}
	}
	if len(meant) == 0 {
		meant = spelling.Closest(name, names)
	}
	return meant[:min(len(meant), maxSuggestions)]
}

// isNamed reports whether b is of a volume, or of one of its replicas or copies.
func isNamed(b volumespec.Backup, volume string) bool {
	rest, ok := strings.CutPrefix(b.Volume, volume)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '@')
}

func verify(s *command.Shell) *command.Command {
	f := &command.Flags{}
	r := volumespec.Verify{Repository: repositoryFlags(f)}
	f.Text(&r.Backup, "backup", "ID of the backup, from 'shoal volume backups'").Def("the newest")
	f.Toggle(&r.Start, "start", "Also start the volume's service on the restored data, without a network")
	return &command.Command{
		Name: "verify", Operands: "[OPTIONS] VOLUME", Short: "Verify a backup by restoring it to a temporary location",
		Long: "Uses another node if possible, and runs the claim's verify command. The volume and its tasks are not affected.\n" +
			"With --start, the service's task must become ready, or keep running for 30 s if it has no check." + exitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "volume", Reports: true,
		Run: operation(s, f, func(ctx context.Context, api *client.Client, args []string) (o volumespec.Operation, _ error) {
			if err := resolveRepository(ctx, api, r.Repository, args[0]); err != nil {
				return o, err
			}
			return api.VerifyVolumeBackup(ctx, args[0], r)
		}),
	}
}

func restoreLost(s *command.Shell) *command.Command {
	f := &command.Flags{}
	wait := waitFlags(f)
	return &command.Command{
		Name: "restore-lost", Operands: "[OPTIONS]", Short: "Restore all lost volumes and built images from the stored repositories",
		Long: "Restores the newest backup of each volume that is lost or whose node was removed. Other volumes are not touched.\n" +
			"It is the last step after 'shoal restore --repo', and resumes the backup schedules. It is safe to repeat." + exitCodes,
		Flags: f, Max: 0, Reports: true,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			operations, err := api.RestoreLost(ctx)
			if err != nil {
				return err
			}
			return progress.WaitOperations(ctx, s, api, *wait, operations...)
		}),
	}
}
