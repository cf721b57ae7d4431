// Package operation moves, snapshots, restores, clones and backs up volumes, and keeps
// their standby copies.
//
// A [Planner] turns a request into a stored VolumeOperation. The [Controller] runs its
// steps on the nodes and records each one, so that any leader can continue. Data is always
// written to a new, inactive location, which replaces the volume's in a single update.
// Until then, a failure leaves the volume as it was.
//
// The package owns VolumeOperation, VolumeSnapshot, BackupRepository, KnownBackup, Cluster.Rebuilding, and the
// Operation, Held, BackupAt and Backups fields of PersistentVolume.
package operation

import (
	"cmp"
	"slices"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// The types of operations. They are stored.
const (
	typeMove     = "move"
	typeDrain    = "drain"
	typeSnapshot = state.OperationSnapshot
	typeRestore  = "restore"
	typeClone    = "clone"
	typeBackup   = state.OperationBackup
	typeStandby  = state.OperationStandby
	typePromote  = "promote"
	typeVerify   = "verify"
	typeFiles    = "file-restore"
	// typeStackClone fills the volumes of a stack's clone. Its parts may be on several nodes.
	typeStackClone = "stack-clone"

	// These have no parts, like a backup or a verification of the cluster's state.
	typePrune   = "prune"
	typeImages  = state.OperationImageRestore
	typeRebuild = "rebuild"
)

// The steps. They are stored.
const (
	stepSnapshot = "snapshot" // From to Snapshot
	stepCreate   = "create"   // To
	stepCopy     = "copy"     // to To, while the tasks run
	stepDownload = "download" // a backup to To
	stepUpload   = "upload"   // Snapshot to a repository
	stepVerify   = "verify"   // that the standby copy exists
	stepStop     = "stop"     // the volumes are held
	stepFinal    = "final"    // to To, while the volumes are held
	stepStart    = "start"    // the volumes have their new locations
	stepMoves    = "moves"    // of a drain
	stepCheck    = "check"    // To, with the claim's verify_command
	stepDrill    = "drill"    // the service starts on To
	stepFiles    = "files"    // of a snapshot or a backup into From, while the tasks run

	stepPrecopy  = safeguard.StepPrecopy
	stepHandOver = safeguard.StepHandOver

	stepStoreState  = "store-state"
	stepStoreImages = "store-images"
	stepReadCluster = "read-cluster"
	stepForget      = "forget"
	stepLoadImages  = "load-images"
	stepRestores    = "restores" // of a rebuild
)

func steps(op *state.VolumeOperation) []string {
	if clusterWide(op) {
		return clusterSteps(op.Type)
	}
	switch op.Type {
	case typeVerify:
		if op.Parts[0].To.ID == "" { // there is no room for a copy
			return []string{stepDownload}
		}
		if op.DrillServiceID != "" {
			return []string{stepCreate, stepDownload, stepCheck, stepDrill}
		}
		return []string{stepCreate, stepDownload, stepCheck}
	case typeMove:
		return []string{stepCreate, stepCopy, stepStop, stepFinal, stepStart}
	case typeDrain:
		return []string{stepMoves}
	case typeFiles:
		return []string{stepFiles}
	case typeSnapshot:
		if op.Change != nil && op.Change.AwaitsStop {
			return []string{stepPrecopy, stepHandOver, stepSnapshot}
		}
		return []string{stepSnapshot}
	case typeBackup:
		if op.Live {
			return []string{stepUpload}
		}
		return []string{stepSnapshot, stepUpload}
	case typeStandby:
		return []string{stepSnapshot, stepCreate, stepCopy}
	case typePromote:
		return []string{stepVerify, stepStop, stepStart}
	}
	switch {
	case op.Repository != nil:
		return []string{stepCreate, stepDownload, stepStop, stepStart}
	case op.Type == typeStackClone: // its snapshots are the new volumes
		return []string{stepSnapshot, stepStop, stepStart}
	case op.Snapshot != "":
		return []string{stepCreate, stepCopy, stepStop, stepStart}
	}
	return []string{stepSnapshot, stepCreate, stepCopy, stepStop, stepStart}
}

// replaces reports whether an operation gives its volumes new locations.
func replaces(op *state.VolumeOperation) bool { return slices.Contains(steps(op), stepStart) }

// source is the location that a part's transfer reads.
func source(part state.VolumePart) volumespec.Location {
	if part.Snapshot.ID != "" {
		return part.Snapshot
	}
	return part.From
}

// Find returns an operation by ID or ID prefix.
func Find(v *state.View, ref string) (*state.VolumeOperation, error) {
	found := slices.Collect(v.VolumeOperations(ref))
	switch len(found) {
	case 0:
		return nil, apierr.NotFound("volume operation", ref)
	case 1:
		return found[0], nil
	}
	return nil, apierr.Invalid("volume operation %s is ambiguous (%d matches found)", ref, len(found))
}

// Describe returns an operation as the API reports it, without its progress.
func Describe(v *state.View, op *state.VolumeOperation) volumespec.Operation {
	out := volumespec.Operation{
		ID: op.ID, Type: op.Type, Step: describeStep(v, op), CreatedAt: op.CreatedAt,
		Done: op.Done, Error: op.Error, Result: op.Result, Downtime: op.Downtime,
		Warning: cmp.Or(promotionWarning(v, op), leftOutWarning(v, op), billingWarning(v, op)),
		Check:   op.Check, RestoreTime: op.RestoreTime,
	}
	for _, part := range op.Parts {
		out.Volumes = append(out.Volumes, part.Ref)
	}
	if clusterWide(op) && op.Type != typePrune {
		out.Volumes = []string{volumespec.ClusterState}
	}
	return out
}

func describeStep(v *state.View, op *state.VolumeOperation) string {
	switch {
	case op.Error != "":
		return "failed"
	case op.Done:
		return "done"
	case op.Drain != nil:
		return "moving the volumes of " + query.HostnameOf(v, op.Drain.NodeID)
	case awaitsLease(v, op):
		return "waiting for the lease of the old node to end"
	case awaitsPrune(v, op):
		return "waiting for the removal of old backups"
	case clusterWide(op):
		return describeClusterStep(op.Step)
	}
	if wait := budgetWait(v, op); wait != "" {
		return wait
	}
	target := query.HostnameOf(v, op.Parts[0].To.NodeID)
	return map[string]string{
		stepPrecopy:  "copying the data for a snapshot",
		stepHandOver: "waiting for the previous task to stop",
		stepSnapshot: "taking a snapshot",
		stepCreate:   "preparing " + target,
		stepCopy:     "copying to " + target,
		stepDownload: "downloading the backup to " + target,
		stepUpload:   "uploading the backup",
		stepVerify:   "checking the standby copy on " + target,
		stepCheck:    "checking the restored data on " + target,
		stepDrill:    "starting the service on the restored data on " + target,
		stepFiles:    "writing the files back",
		stepStop:     "stopping tasks",
		stepFinal:    "copying the last changes to " + target,
		stepStart:    "starting tasks",
	}[op.Step]
}

// Snapshots lists the snapshots of a volume, or of all volumes for "", oldest first.
func Snapshots(v *state.View, ref string) ([]volumespec.Snapshot, error) {
	var volumeID string
	if ref != "" {
		p, err := query.FindVolume(v, ref)
		if err != nil {
			return nil, err
		}
		volumeID = p.ID
	}
	list := []volumespec.Snapshot{}
	for s := range v.VolumeSnapshots(volumeID) {
		if p := v.PersistentVolume(s.VolumeID); p != nil && !s.Standby {
			list = append(list, volumespec.Snapshot{
				ID: s.ID, Name: s.Name, VolumeID: p.ID, Volume: query.VolumeRef(v, p), Node: query.HostnameOf(v, s.Location.NodeID),
				TakenAt: s.TakenAt, Bytes: s.Bytes, Scheduled: s.Scheduled,
			})
		}
	}
	slices.SortFunc(list, func(a, b volumespec.Snapshot) int {
		return cmp.Or(a.TakenAt.Compare(b.TakenAt), cmp.Compare(a.ID, b.ID))
	})
	return list, nil
}
