package pages

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"shoal/api/volumespec"
)

// repositorySection has the backups of a volume in one repository.
type repositorySection struct {
	Name, ListURL string
	BackUp        action
}

type backupsData struct {
	Repositories []repositorySection
	Operations   []volumespec.Operation
	// Finished is the last operation that has ended. The lists are read again when it changes, because that runs restic.
	Finished string
}

func backupsPage(ctx context.Context, r request) (page, error) {
	v, err := loadVolume(ctx, r)
	if err != nil {
		return page{}, err
	}
	repositories, err := r.Client.ListRepositories(ctx)
	if err != nil {
		return page{}, err
	}
	var data backupsData
	for _, repository := range repositories {
		query := "?" + url.Values{"repository": {repository.Name}}.Encode()
		data.Repositories = append(data.Repositories, repositorySection{
			Name: repository.Name, ListURL: objectPath("volumes", v.Ref, "backup-list") + query,
			BackUp: action{
				ID: "backup-" + repository.Name, Label: "Back up now", Title: "Back up " + v.Ref + " to " + repository.Name + "?", Allowed: true,
				Text: "Containers that write to the volume are paused briefly. Their other volumes are backed up with it.",
				URL:  objectPath("volumes", v.Ref, "backup") + query, Command: command("volume", "backup", v.Ref, "--repo", repository.Name),
			},
		})
	}
	data.Operations, err = loadOperations(ctx, r, v.Ref)
	changesList := func(o volumespec.Operation) bool {
		return o.Done && slices.Contains([]string{"backup", "verify", "prune"}, o.Type)
	}
	if i := slices.IndexFunc(data.Operations, changesList); i >= 0 {
		data.Finished = data.Operations[i].ID
	}
	pg := volumeHeading(r, v, "backups")
	pg.Data = data
	return pg, err
}

// loadBackups returns the backups of the volume in the path, newest first.
func loadBackups(ctx context.Context, r request) ([]row[volumespec.Backup], error) {
	v, err := r.Client.InspectVolume(ctx, r.name())
	if err != nil {
		return nil, err
	}
	backups, err := r.Client.ListVolumeBackups(ctx, volumespec.ListBackups{Repository: *r.repository()})
	backups = slices.DeleteFunc(backups, func(b volumespec.Backup) bool {
		name, _, _ := strings.Cut(b.Volume, "@")
		return name != strings.TrimSuffix(v.Name+"."+v.Replica, ".")
	})
	slices.SortFunc(backups, func(a, b volumespec.Backup) int { return b.TakenAt.Compare(a.TakenAt) })
	return withActions(backups, func(b volumespec.Backup) []action { return backupActions(v.Ref, r.repository().Name, b) }), err
}

func backupActions(volume, repository string, b volumespec.Backup) []action {
	query := "?" + url.Values{"repository": {repository}, "backup": {b.ID}}.Encode()
	return []action{{
		ID: "drill-" + b.ID, Label: "Drill", Title: "Test the backup of " + timestamp(b.TakenAt) + "?", Allowed: true,
		Text:    "Restores it to a temporary location, and starts the service there without a network. The running tasks are not affected.",
		URL:     objectPath("volumes", volume, "drill") + query,
		Command: command("volume", "verify", "--start", volume, "--repo", repository, "--backup", b.ID),
	}, {
		ID: "restore-" + b.ID, Label: "Restore", Title: "Restore " + volume + " to " + timestamp(b.TakenAt) + "?", Allowed: true, Confirm: volume,
		Text: "Its tasks restart without the writes since then. Its current data goes to the trash. " +
			"Volumes that were backed up with it are restored too.",
		URL:     objectPath("volumes", volume, "restore") + query,
		Command: command("volume", "restore", volume, "--repo", repository, "--backup", b.ID),
	}}
}

func (r request) repository() *volumespec.Repository {
	return &volumespec.Repository{Name: r.FormValue("repository")}
}

func started(o volumespec.Operation, err error) (outcome, error) {
	done := outcome{Message: "The " + o.Type + " operation has started. Its result appears under Recent operations."}
	if o.Warning != "" {
		done.Warnings = []string{o.Warning}
	}
	return done, err
}

func backUpVolume(ctx context.Context, r request) (outcome, error) {
	return started(r.Client.BackupVolume(ctx, r.name(), *r.repository()))
}

func drillVolume(ctx context.Context, r request) (outcome, error) {
	return started(r.Client.VerifyVolumeBackup(ctx, r.name(), volumespec.Verify{Repository: r.repository(), Backup: r.FormValue("backup"), Start: true}))
}

func restoreVolume(ctx context.Context, r request) (outcome, error) {
	return started(r.Client.RestoreVolume(ctx, r.name(), volumespec.Restore{Repository: r.repository(), Backup: r.FormValue("backup")}))
}
