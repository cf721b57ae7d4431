package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/notify"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/text/natural"
)

// backupStatus is an entry of `shoal backup ls --output`.
type backupStatus struct {
	// Volume is empty for the state of the cluster.
	Volume, Repository string    `json:",omitempty"`
	TakenAt            time.Time `json:",omitzero"`
	// VerifiedAt is when the newest backup that has passed a verification was taken.
	VerifiedAt time.Time `json:",omitzero"`
	DueAt      time.Time `json:",omitzero"`
	Problem    string    `json:",omitempty"`
	// Pending says what the first scheduled backup waits for, until it exists.
	Pending string `json:",omitempty"`
	// Off means that a user has turned its backups off, and Live that the last one was not made from a snapshot.
	Off, Live bool `json:",omitempty"`
}

// backupRow is a line of `shoal backup ls`.
type backupRow struct{ Name, Repository, Backup, Verified, Message string }

func listBackupsCommand(s *command.Shell) *command.Command {
	var form string
	f := &command.Flags{}
	f.AddFormat(&form)
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "Show the last backup of the cluster state and of each volume",
		Long: "To list all backups of a volume, run 'shoal volume backups VOLUME'.\n" +
			"Files from 'shoal backup FILE' and the managers' hourly backups on their own disks are not shown.",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, c *client.Client, _ []string) error {
			facts, err := readBackupFacts(ctx, c)
			if err != nil {
				return err
			}
			all := slices.Insert(facts.volumeBackups(), 0, facts.stateBackups()...)
			s.Report(all)
			table := format.Table{
				Default: "{{.Name}}\t{{.Repository}}\t{{.Backup}}\t{{.Verified}}\t{{.Message}}",
				Headers: map[string]string{"Name": "NAME", "Repository": "REPOSITORY", "Backup": "LAST BACKUP", "Verified": "LAST VERIFIED", "Message": "MESSAGE"},
			}
			if err := format.Write(s.Out, table, form, false, backupRows(all, time.Now())); err != nil {
				return err
			}
			if facts.isAdmin && len(facts.repositories) == 0 {
				fmt.Fprintln(s.Err, "No repository is stored, so nothing is scheduled; run 'shoal backup setup URL'.")
			}
			return nil
		}),
	}
}

// backupFacts is what the caller may read about backups.
type backupFacts struct {
	volumes  []volumespec.Volume
	problems []api.Problem
	// isAdmin means that the caller may read the repositories, which have the backups of the cluster's state.
	isAdmin      bool
	repositories []volumespec.RepositoryStatus
}

func readBackupFacts(ctx context.Context, c *client.Client) (f backupFacts, err error) {
	if f.volumes, err = c.ListVolumes(ctx, false); err != nil {
		return f, err
	}
	f.problems, err = c.Problems(ctx)
	if err != nil {
		return f, err
	}
	f.repositories, err = c.ListRepositories(ctx)
	f.isAdmin = !errdefs.IsPermissionDenied(err)
	if !f.isAdmin {
		return f, nil
	}
	return f, err
}

const firstBackupPending = "first backup pending"

func scheduledBackups(status volumespec.BackupStatus) backupStatus {
	return backupStatus{TakenAt: status.Last.TakenAt, VerifiedAt: status.Verified.TakenAt, DueAt: status.DueAt}
}

func (f backupFacts) stateBackups() (all []backupStatus) {
	if f.isAdmin && len(f.repositories) == 0 {
		return []backupStatus{{}}
	}
	for _, r := range f.repositories {
		b := scheduledBackups(r.Backups)
		b.Repository = r.Name
		b.Problem = problemOf(r, "repository "+r.Name)
		if b.TakenAt.IsZero() && !b.DueAt.IsZero() {
			b.Pending = firstBackupPending
		}
		all = append(all, b)
	}
	return all
}

func (f backupFacts) volumeBackups() []backupStatus {
	all := []backupStatus{}
	for _, v := range f.volumes {
		var b backupStatus
		if v.Backups != nil {
			b = scheduledBackups(*v.Backups)
			b.Pending = pendingBackup(v)
			b.Live = v.Backups.Last.Live
		}
		b.Volume = v.Ref
		if v.BackupAt.After(b.TakenAt) {
			b.TakenAt = v.BackupAt
		}
		b.Repository = v.BackupTo
		b.Off = v.BackupOff
		b.Problem = f.volumeProblem(v)
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b backupStatus) int { return natural.Compare(a.Volume, b.Volume) })
	return all
}

// pendingBackup says what the first backup of a volume with a schedule waits for, or returns "" once it exists.
func pendingBackup(v volumespec.Volume) string {
	switch {
	case v.Backups.Last.ID != "" || !v.BackupAt.IsZero():
		return ""
	case v.Message != "":
		return firstBackupPending + ": " + v.Message
	case len(v.Services) == 0:
		return firstBackupPending
	}
	return fmt.Sprintf("%s: waits for its tasks to start, and %.0f minutes more if they have no health check",
		firstBackupPending, volumespec.FirstBackupDelay.Minutes())
}

func (f backupFacts) volumeProblem(v volumespec.Volume) string {
	for _, r := range f.repositories {
		if message := problemOf(r, "volume "+strings.TrimSuffix(v.Name+"."+v.Replica, ".")); message != "" {
			return message
		}
	}
	for _, p := range f.problems {
		if p.Kind == notify.BackupFailed && p.Object.ID == v.ID {
			return strings.TrimSuffix(p.Summary+": "+p.Cause, ": ")
		}
	}
	if v.Backups == nil {
		return ""
	}
	if last := v.Backups.Last; last.ID != "" && last.Bytes == 0 { // a problem only while the volume is in use
		return "the last backup is empty"
	}
	return ""
}

func problemOf(r volumespec.RepositoryStatus, object string) string {
	i := slices.IndexFunc(r.Problems, func(p volumespec.BackupProblem) bool { return p.Object == object })
	if i < 0 {
		return ""
	}
	return r.Problems[i].Message
}

func backupRows(all []backupStatus, now time.Time) (rows []backupRow) {
	age := func(at time.Time) string {
		if at.IsZero() {
			return "never"
		}
		return format.Ago(at, now)
	}
	for _, b := range all {
		row := backupRow{Name: cmp.Or(b.Volume, "(cluster state)"), Repository: b.Repository, Backup: age(b.TakenAt), Verified: age(b.VerifiedAt)}
		row.Message = cmp.Or(b.Problem, b.Pending)
		switch {
		case row.Message != "":
		case b.Live:
			row.Message = "copied live, without a snapshot"
		case b.Off:
			row.Message = "turned off"
		case b.DueAt.IsZero():
			row.Message = "not scheduled"
		}
		rows = append(rows, row)
	}
	return rows
}
