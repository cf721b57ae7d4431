package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/natural"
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
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			volumes, err := api.ListVolumes(ctx, false)
			if err != nil {
				return err
			}
			repositories, err := api.ListRepositories(ctx)
			if err != nil && !errdefs.IsNotFound(err) { // an older cluster stores none
				return err
			}
			all := slices.Concat(stateBackups(repositories), volumeBackups(volumes, repositories))
			s.Report(all)
			table := format.Table{
				Default: "{{.Name}}\t{{.Repository}}\t{{.Backup}}\t{{.Verified}}\t{{.Message}}",
				Headers: map[string]string{"Name": "NAME", "Repository": "REPOSITORY", "Backup": "LAST BACKUP", "Verified": "LAST VERIFIED", "Message": "MESSAGE"},
			}
			if err := format.Write(s.Out, table, form, false, backupRows(all, time.Now())); err != nil {
				return err
			}
			if len(repositories) == 0 {
				fmt.Fprintln(s.Err, "No repository is stored, so nothing is scheduled; see 'shoal volume repository create --help'.")
			}
			return nil
		}),
	}
}

func scheduledBackups(status volumespec.BackupStatus) backupStatus {
	return backupStatus{TakenAt: status.Last.TakenAt, VerifiedAt: status.Verified.TakenAt, DueAt: status.DueAt}
}

func stateBackups(repositories []volumespec.RepositoryStatus) (all []backupStatus) {
	if len(repositories) == 0 {
		return []backupStatus{{}}
	}
	for _, r := range repositories {
		b := scheduledBackups(r.Backups)
		b.Repository = r.Name
		b.Problem = problemOf(r, "repository "+r.Name)
		all = append(all, b)
	}
	return all
}

func volumeBackups(volumes []volumespec.Volume, repositories []volumespec.RepositoryStatus) (all []backupStatus) {
	for _, v := range volumes {
		var b backupStatus
		if v.Backups != nil {
			b = scheduledBackups(*v.Backups)
		}
		b.Volume = v.Ref
		if v.BackupAt.After(b.TakenAt) {
			b.TakenAt = v.BackupAt
		}
		for _, r := range repositories {
			if v.Claimed && slices.Contains(r.Claims, v.Name) {
				b.Repository = r.Name
				b.Problem = problemOf(r, "volume "+strings.TrimSuffix(v.Name+"."+v.Replica, "."))
			}
		}
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b backupStatus) int { return natural.Compare(a.Volume, b.Volume) })
	return all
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
		row := backupRow{Name: cmp.Or(b.Volume, "(cluster state)"), Repository: b.Repository, Backup: age(b.TakenAt), Verified: age(b.VerifiedAt), Message: b.Problem}
		if b.Problem == "" && b.DueAt.IsZero() {
			row.Message = "not scheduled"
		}
		rows = append(rows, row)
	}
	return rows
}
