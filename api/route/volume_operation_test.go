package route

import (
	"github.com/getkin/kin-openapi/openapi3"

	"shoal/api/volumespec"
)

func volumeDataOperations() map[string]operation {
	started := volumespec.Operation{}
	return map[string]operation{
		"POST /volumes/{id}/move":               {id: "VolumeMove", summary: "Start moving a volume to another node", in: volumespec.Move{}, out: started},
		"POST /volumes/{id}/restore":            {id: "VolumeRestore", summary: "Start restoring a snapshot or a backup", in: volumespec.Restore{}, out: started},
		"POST /volumes/{id}/promote":            {id: "VolumePromote", summary: "Start replacing a volume with its standby copy", out: started},
		"POST /volumes/{id}/clone":              {id: "VolumeClone", summary: "Start copying a volume into a new claim", in: volumespec.Clone{}, out: started},
		"POST /volumes/{id}/snapshots":          {id: "SnapshotCreate", summary: "Start a snapshot", in: volumespec.CreateSnapshot{}, out: started},
		"DELETE /volumes/{id}/snapshots/{name}": {id: "SnapshotDelete", summary: "Delete a snapshot"},
		"POST /volumes/{id}/backup":             {id: "VolumeBackup", summary: "Start a backup of a volume", in: volumespec.Repository{}, out: started},
		"POST /volume-backups":                  {id: "VolumeBackupList", summary: "List the backups in a repository, oldest first", in: volumespec.ListBackups{}, out: []volumespec.Backup{}},
		"POST /nodes/{id}/drain":                {id: "NodeDrainWithData", summary: "Start moving a node's volumes, and drain it afterwards", out: []volumespec.Operation{}},
		"GET /volume-operations":                {id: "VolumeOperationList", summary: "List current and recent volume operations, oldest first", out: []volumespec.Operation{}},
		"GET /volume-operations/{id}":           {id: "VolumeOperationInspect", summary: "Inspect a volume operation", out: started},
		"DELETE /volume-operations/{id}":        {id: "VolumeOperationCancel", summary: "Cancel a volume operation"},
		"GET /volume-snapshots": {id: "SnapshotList", summary: "List snapshots, oldest first", out: []volumespec.Snapshot{}, params: params{
			query("volume", openapi3.NewStringSchema(), "Defaults to all volumes."),
		}},

		"POST /volumes/{id}/files": {
			id: "VolumeFileList", summary: "List a directory of a snapshot or a backup", in: volumespec.Files{}, out: volumespec.FileList{},
		},
		"POST /volumes/{id}/files/download": {
			id: "VolumeFileDownload", summary: "Download files of a snapshot or a backup as a tar archive, which has its end marker only if it is complete",
			in: volumespec.Files{}, out: binary,
		},
		"POST /volumes/{id}/files/restore": {
			id: "VolumeFileRestore", summary: "Start writing a file or directory back into a volume", in: volumespec.Files{}, out: started,
		},

		"GET /volume-repositories": {
			id: "RepositoryList", summary: "List the stored backup repositories", out: []volumespec.RepositoryStatus{},
		},
		"POST /volume-repositories": {
			id: "RepositoryCreate", summary: "Check and store a backup repository", in: volumespec.StoredRepository{},
		},
		"POST /volume-repositories/{name}": {
			id: "RepositoryUpdate", summary: "Replace the settings of a repository", in: volumespec.StoredRepository{},
		},
		"DELETE /volume-repositories/{name}": {
			id: "RepositoryDelete", summary: "Remove a repository and keep its backups",
		},
		"POST /volume-repositories/{name}/backup": {
			id: "ClusterBackup", summary: "Start a backup of the state and the built images", out: volumespec.Operation{},
		},
		"POST /volume-repositories/{name}/verify": {
			id: "ClusterBackupVerify", summary: "Start verifying the last backup of the cluster", out: volumespec.Operation{},
		},
		"GET /volume-repositories/{name}/recovery": {
			id: "RepositoryRecovery", summary: "Get the secrets that a rebuild from a repository needs", out: volumespec.Recovery{},
		},
		"POST /backup-setup/check": {
			id: "BackupSetupCheck", summary: "Initialize a repository and test it from every node, but store nothing in the cluster",
			in: volumespec.BackupSetup{}, out: volumespec.Recovery{},
		},
		"POST /backup-setup": {
			id: "BackupSetup", summary: "Test a repository from every node, and store it with its secrets",
			in: volumespec.BackupSetup{}, out: volumespec.BackupSetupResult{},
		},
		"POST /volume-repositories/{name}/take-over": {
			id: "RepositoryTakeOver", summary: "Continue backups to a repository that a restored copy of the cluster uses",
		},
		"POST /volumes/{id}/verify": {
			id: "VolumeBackupVerify", summary: "Start verifying a backup of a volume",
			in: volumespec.Verify{}, out: volumespec.Operation{},
		},
		"POST /volume-backups/restore": {
			id: "RestoreLost", summary: "Start restoring all lost volumes and built images", out: []volumespec.Operation{},
		},
		"POST /rebuild": {
			id: "Rebuild", summary: "Restore a cluster's state from a repository on this node",
			in: volumespec.Rebuild{}, out: volumespec.Backup{},
		},
	}
}
