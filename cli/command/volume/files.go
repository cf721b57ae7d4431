package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/host/untar"
	"shoal/internal/text/plain"
)

const pathHelp = "\nWith --path, only that file or directory is written back, while the tasks keep running.\n" +
	"The files that it replaces go to the trash, and it deletes no others."

// fileRow is a line of `volume files`.
type fileRow struct{ Mode, Modified, Owner, Path, Size string }

func listFiles(s *command.Shell) *command.Command {
	var r volumespec.Files
	l, f := command.NewList("paths")
	repository := repositoryFlags(f)
	f.Text(&r.Backup, "backup", "ID of the backup, from 'shoal volume backups'").Def("the newest")
	f.Text(&r.Snapshot, "snapshot", "List this snapshot instead of a backup")
	return &command.Command{
		Name: "files", Operands: "[OPTIONS] VOLUME [PATH]", Short: "List the files in a backup or snapshot",
		Long: "Lists one directory. PATH starts at the root of the volume: if that is mounted at /data, /data/a/b is a/b.\n" +
			"To get a file back, pass its path to 'shoal volume restore' or 'shoal volume snapshot restore' with --path.",
		Flags: f, Min: 1, Max: 2, Completes: "volume",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			r.Path = strings.Join(args[1:], "")
			if r.Snapshot == "" {
				r.Repository = repository
				if err := resolveRepository(ctx, api, repository, args[0]); err != nil {
					return err
				}
			} else if f.Changed("backup", "repo", "password-secret", "credentials-secret") {
				return errors.New("--snapshot cannot be combined with --backup or a repository")
			}
			list, err := api.ListVolumeFiles(ctx, args[0], r)
			if err != nil {
				return err
			}
			s.Report(list)
			return printFiles(s, l, list)
		}),
	}
}

func printFiles(s *command.Shell, l *command.ListFlags, list volumespec.FileList) error {
	if list.Truncated {
		s.Warn([]string{fmt.Sprintf("only %d entries are listed; name any other as PATH", len(list.Files))})
	}
	if !l.Quiet {
		fmt.Fprintf(s.Err, "Files in %s, as of %s:\n", list.Source, list.TakenAt.UTC().Format(time.RFC3339))
	}
	rows := make([]fileRow, 0, len(list.Files))
	for _, f := range list.Files {
		row := fileRow{
			Mode: modeText(f.Mode), Owner: fmt.Sprintf("%d:%d", f.UID, f.GID), Modified: f.ModTime.UTC().Format(time.RFC3339),
			Path: plain.Line(f.Path, 0), // anyone who can upload a file may have chosen its name
		}
		if f.Mode.IsRegular() {
			row.Size = units.BytesSize(float64(f.Size))
		}
		rows = append(rows, row)
	}
	table := format.Table{
		Default: "{{.Mode}}\t{{.Owner}}\t{{.Size}}\t{{.Modified}}\t{{.Path}}", Quiet: "{{.Path}}",
		Headers: map[string]string{"Mode": "MODE", "Owner": "OWNER", "Size": "SIZE", "Modified": "MODIFIED", "Path": "PATH"},
	}
	return format.Write(s.Out, table, l.Format, l.Quiet, rows)
}

// modeText formats a mode as ls does. Its String method has other letters, and more of them.
func modeText(mode os.FileMode) string {
	kinds := map[os.FileMode]byte{
		os.ModeDir: 'd', os.ModeSymlink: 'l', os.ModeNamedPipe: 'p', os.ModeSocket: 's', os.ModeDevice: 'b', os.ModeDevice | os.ModeCharDevice: 'c',
	}
	text := []byte(mode.Perm().String())
	text[0] = cmp.Or(kinds[mode.Type()], '-')
	for i, bit := range []os.FileMode{os.ModeSetuid, os.ModeSetgid, os.ModeSticky} {
		switch execute := &text[3*i+3]; {
		case mode&bit == 0:
		case *execute == 'x':
			*execute = "sst"[i]
		default:
			*execute = "SST"[i]
		}
	}
	return string(text)
}

// restoreFunc returns the request that restores a whole volume.
type restoreFunc func(ctx context.Context, api *client.Client, args []string) (volumespec.Restore, error)

// restoreOperation is operation for a restore. It adds the flags that limit one to a path.
func restoreOperation(s *command.Shell, f *command.Flags, request restoreFunc) runFunc {
	var file, dir string
	f.Text(&file, "path", "Restore only this file or directory, as 'shoal volume files' lists it")
	f.Text(&dir, "download", "Write --path into this directory on your computer, and leave the volume unchanged")
	filesOf := func(r volumespec.Restore) volumespec.Files {
		return volumespec.Files{Path: file, Snapshot: r.Snapshot, Repository: r.Repository, Backup: r.Backup, From: r.From}
	}
	toVolume := operation(s, f, func(ctx context.Context, api *client.Client, args []string) (volumespec.Operation, error) {
		r, err := request(ctx, api, args)
		if err != nil {
			return volumespec.Operation{}, err
		}
		if file != "" {
			return api.RestoreVolumeFiles(ctx, args[0], filesOf(r))
		}
		return api.RestoreVolume(ctx, args[0], r)
	})
	toComputer := s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
		r, err := request(ctx, api, args)
		if err != nil {
			return err
		}
		return download(ctx, s, api, args[0], filesOf(r), dir)
	})
	return func(ctx context.Context, args []string) error {
		if err := checkPathFlags(f, file, dir); err != nil {
			return err
		}
		if dir != "" {
			return toComputer(ctx, args)
		}
		return toVolume(ctx, args)
	}
}

// checkPathFlags refuses empty values, with which an unset variable would overwrite more than was meant.
func checkPathFlags(f *command.Flags, file, dir string) error {
	switch {
	case file == "" && f.Changed("path", "download"):
		return errors.New("--path is required: name a file or directory from 'shoal volume files', or / for all files")
	case dir == "" && f.Changed("download"):
		return errors.New("--download is empty: name a directory, or . for the current one")
	case file != "" && f.Changed("node", "only"):
		return errors.New("--path cannot be combined with --node or --only: it changes only the named volume, where that is")
	case dir != "" && f.Changed("detach", "wait-timeout"):
		return errors.New("--download cannot be combined with --detach or --wait-timeout: this command receives the files")
	}
	return nil
}

// download writes a file or directory into dir, under its own name.
func download(ctx context.Context, s *command.Shell, api *client.Client, ref string, r volumespec.Files, dir string) error {
	archive, err := api.DownloadVolumeFiles(ctx, ref, r)
	if err != nil {
		return err
	}
	defer archive.Close()
	if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // as mkdir
		return fmt.Errorf("--download: %w", err)
	}
	wanted := path.Join(".", r.Path)
	count, err := untar.Extract(archive, dir, untar.Options{Sync: true, Rename: func(name string) string { return downloadName(wanted, name) }})
	if errors.Is(err, untar.ErrIncomplete) {
		return fmt.Errorf("%w, and left no partial file; try again, or look for the cause in the leader's log", err)
	}
	if err != nil {
		return err
	}
	s.Report(count)
	_, err = fmt.Fprintf(s.Out, "downloaded %q (%s) into %s\n", wanted, units.BytesSize(float64(count.Bytes)), dir)
	return err
}

// downloadName returns where an entry of a volume goes, or "" unless it is the wanted one or below it.
func downloadName(wanted, name string) string {
	if wanted == "." {
		return name
	}
	if name != wanted && !strings.HasPrefix(name, wanted+"/") {
		return ""
	}
	return path.Base(wanted) + strings.TrimPrefix(name, wanted)
}
