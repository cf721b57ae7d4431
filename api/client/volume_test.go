package client_test

import (
	"context"

	"shoal/api/client"
	"shoal/api/volumespec"
)

func volumeRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"GET /shoal/v1/volumes?trash=true":                    errOf(c.ListVolumes(ctx, true)),
		"GET /shoal/v1/volumes/db@h1":                         errOf(c.InspectVolume(ctx, "db@h1")),
		"POST /shoal/v1/volumes":                              errOf(c.RegisterVolume(ctx, volumespec.Register{})),
		"DELETE /shoal/v1/volumes/db?purge=true":              c.RemoveVolume(ctx, "db", true),
		"POST /shoal/v1/volumes/db/resize":                    c.ResizeVolume(ctx, "db", 1),
		"POST /shoal/v1/volumes/db/rebind":                    c.RebindVolume(ctx, "db", volumespec.Rebind{}),
		"POST /shoal/v1/volumes/db/undelete":                  c.UndeleteVolume(ctx, "db", volumespec.Undelete{}),
		"GET /shoal/v1/volume-claims":                         errOf(c.ListClaims(ctx)),
		"GET /shoal/v1/volume-claims/db":                      errOf(c.InspectClaim(ctx, "db")),
		"POST /shoal/v1/volume-claims":                        c.CreateClaim(ctx, volumespec.Claim{}),
		"POST /shoal/v1/volume-claims/db?full=true&version=7": c.UpdateClaim(ctx, volumespec.Claim{Name: "db"}, 7),
		"DELETE /shoal/v1/volume-claims/db":                   c.RemoveClaim(ctx, "db"),
		"GET /shoal/v1/volume-classes":                        errOf(c.ListClasses(ctx)),
		"POST /shoal/v1/volume-classes":                       c.CreateClass(ctx, volumespec.Class{}),
		"POST /shoal/v1/volume-classes/ssd":                   c.UpdateClass(ctx, volumespec.Class{Name: "ssd"}),
		"GET /shoal/v1/volume-classes/ssd/disks?all=true":     errOf(c.ListDisks(ctx, "ssd", true)),
		"DELETE /shoal/v1/volume-classes/ssd":                 c.RemoveClass(ctx, "ssd"),
		"GET /shoal/v1/volume-settings":                       errOf(c.VolumeSettings(ctx)),
		"POST /shoal/v1/volume-settings":                      c.SetVolumeSettings(ctx, volumespec.Settings{}),
		"POST /shoal/v1/volumes/db/move":                      errOf(c.MoveVolume(ctx, "db", volumespec.Move{})),
		"POST /shoal/v1/nodes/h1/drain":                       errOf(c.DrainWithData(ctx, "h1")),
		"POST /shoal/v1/volumes/db/snapshots":                 errOf(c.CreateSnapshot(ctx, "db", volumespec.CreateSnapshot{})),
		"GET /shoal/v1/volume-snapshots?volume=db":            errOf(c.ListSnapshots(ctx, "db")),
		"DELETE /shoal/v1/volumes/db/snapshots/s1":            c.RemoveSnapshot(ctx, "db", "s1"),
		"POST /shoal/v1/volumes/db/restore":                   errOf(c.RestoreVolume(ctx, "db", volumespec.Restore{})),
		"POST /shoal/v1/volumes/db/files":                     errOf(c.ListVolumeFiles(ctx, "db", volumespec.Files{})),
		"POST /shoal/v1/volumes/db/files/download":            errOf(c.DownloadVolumeFiles(ctx, "db", volumespec.Files{})),
		"POST /shoal/v1/volumes/db/files/restore":             errOf(c.RestoreVolumeFiles(ctx, "db", volumespec.Files{})),
		"POST /shoal/v1/volumes/db/clone":                     errOf(c.CloneVolume(ctx, "db", volumespec.Clone{})),
		"POST /shoal/v1/volumes/db/backup":                    errOf(c.BackupVolume(ctx, "db", volumespec.Repository{})),
		"POST /shoal/v1/volume-backups":                       errOf(c.ListVolumeBackups(ctx, volumespec.ListBackups{})),
		"POST /shoal/v1/volumes/db/promote":                   errOf(c.PromoteStandby(ctx, "db")),
		"GET /shoal/v1/volume-operations":                     errOf(c.ListVolumeOperations(ctx)),
		"GET /shoal/v1/volume-operations/o1":                  errOf(c.InspectVolumeOperation(ctx, "o1")),
		"DELETE /shoal/v1/volume-operations/o1":               c.CancelVolumeOperation(ctx, "o1"),

		"GET /shoal/v1/volume-repositories":              errOf(c.ListRepositories(ctx)),
		"POST /shoal/v1/volume-repositories":             c.CreateRepository(ctx, volumespec.StoredRepository{}),
		"POST /shoal/v1/backup-setup":                    errOf(c.SetUpBackups(ctx, volumespec.BackupSetup{})),
		"POST /shoal/v1/backup-setup/check":              errOf(c.CheckBackupSetup(ctx, volumespec.BackupSetup{})),
		"GET /shoal/v1/volume-repositories/x/recovery":   errOf(c.Recovery(ctx, "x")),
		"POST /shoal/v1/volume-repositories/x":           c.UpdateRepository(ctx, "x", volumespec.StoredRepository{}),
		"DELETE /shoal/v1/volume-repositories/x":         c.RemoveRepository(ctx, "x"),
		"POST /shoal/v1/volume-repositories/x/backup":    errOf(c.BackupCluster(ctx, "x")),
		"POST /shoal/v1/volume-repositories/x/take-over": c.TakeOverRepository(ctx, "x"),
		"POST /shoal/v1/volume-repositories/x/verify":    errOf(c.VerifyClusterBackup(ctx, "x")),
		"POST /shoal/v1/volumes/x/verify":                errOf(c.VerifyVolumeBackup(ctx, "x", volumespec.Verify{})),
		"POST /shoal/v1/volume-backups/restore":          errOf(c.RestoreLost(ctx)),
		"POST /shoal/v1/rebuild":                         errOf(c.Rebuild(ctx, volumespec.Rebuild{})),
	}
}
