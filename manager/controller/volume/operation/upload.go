package operation

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/text/plain"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// xfsLogBytes is the least that an XFS file system takes of its image.
const xfsLogBytes = 64 << 20

// upload stores the next snapshot of a backup. restic has no lock for initialization, and two
// runs at once leave two master keys. So only one backup at a time looks for a repository,
// and if it is missing, the others wait until that backup has begun to send data.
func (c *Controller) upload(ctx context.Context, op *state.VolumeOperation, r volumerpc.Repository) (volumerpc.Result, error) {
	wanted := []slot{{repository: repositoryKey(r.URL)}}
	if err := c.slots.acquire(ctx, wanted); err != nil {
		return volumerpc.Result{}, err
	}
	release := sync.OnceFunc(func() { c.slots.release(wanted) })
	defer release()

	index, done := nextUpload(op)
	agent, report := c.config.Agent(source(op.Parts[index]).NodeID), c.report(op, done)
	listed, err := agent.ListBackups(ctx, r)
	initialized := errdefs.IsNotFound(err)
	v := c.config.Store.View()
	generation := volumerpc.Generation{Cluster: v.Cluster().ID} // a new repository gets its record with the next backup
	switch {
	case err == nil:
		generation, err = c.enterGeneration(ctx, r, volumerpc.ReadHistory(listed))
		release()
	case !initialized:
	case (storedAt(v, r.URL) != nil || hadBackups(v, r.URL)) && !op.Repository.Init:
		err = missingRepository(r.URL)
	default:
		err = nil
	}
	if err != nil {
		return volumerpc.Result{}, err
	}
	request, err := backupRequest(v, op, index, r, generation)
	if err != nil {
		return volumerpc.Result{}, err
	}
	result, err := agent.Backup(ctx, request, func(p volumespec.Progress) {
		release()
		report(p)
	})
	if errdefs.IsDataLoss(err) { // the node remembers more than the cluster, as after a restore
		return result, missingRepository(r.URL)
	}
	if initialized {
		result.Note = joinNotes("initialized a new repository at "+r.URL, result.Note)
	}
	if part := op.Parts[index]; part.From.Driver == volumespec.XFS && part.Bytes > part.From.Size-xfsLogBytes {
		// Files that share blocks through reflinks are restored as separate copies.
		result.Note = joinNotes(result.Note, "warning: a restore needs "+bytesText(part.Bytes)+", and may require a resize")
	}
	return result, err
}

// nextUpload returns the index of the first part without a backup, and the size of those before it.
func nextUpload(op *state.VolumeOperation) (index int, done int64) {
	for ; index < len(op.Parts)-1 && op.Parts[index].BackupID != ""; index++ {
		done += op.Parts[index].Bytes
	}
	return index, done
}

func backupRequest(v *state.View, op *state.VolumeOperation, index int, r volumerpc.Repository, g volumerpc.Generation) (volumerpc.BackupRequest, error) {
	part := op.Parts[index]
	p := v.PersistentVolume(part.VolumeID)
	if p == nil {
		return volumerpc.BackupRequest{}, fmt.Errorf("volume %s was removed", part.Ref)
	}
	return volumerpc.BackupRequest{
		From: source(part), Live: op.Live, Repository: r, Volume: query.BackupName(v, p), TakenAt: op.TakenAt, Init: op.Repository.Init,
		Origin: originOf(v, op, index, g), SetSize: len(op.Parts), DataID: part.DataID,
	}, nil
}

// noteUpload records the backup of one part, and reports whether all have theirs.
func noteUpload(op *state.VolumeOperation, r volumerpc.Result) (isComplete bool) {
	index, _ := nextUpload(op)
	if len(r.Bytes) == 1 {
		op.Parts[index].Bytes = r.Bytes[0]
	}
	op.Parts[index].BackupID = r.BackupID
	if index < len(op.Parts)-1 {
		return false
	}
	op.BackupID = cmp.Or(op.Parts[0].BackupID, r.BackupID)
	return true
}

// noteCheck records what a step has checked. A set is as good as the least of its new backups.
func noteCheck(op *state.VolumeOperation, r volumerpc.Result) {
	op.CheckError = cmp.Or(op.CheckError, plain.Line(r.CheckError, maxErrorBytes))
	op.RestoreTime = cmp.Or(r.RestoreTime, op.RestoreTime)
	if op.Type != typeBackup {
		op.Check = cmp.Or(r.Check, op.Check)
		return
	}
	check := cmp.Or(r.Check, volumespec.CheckReadBack)
	isLess := op.Check == "" || op.Check == volumespec.CheckReadBack || check == volumespec.CheckImpossible
	if r.BackupID != "" && isLess {
		op.Check = check
	}
}

func missingRepository(url string) error {
	check := "check the URL"
	if path.IsAbs(url) {
		check = "check that it is mounted on this node"
	}
	return apierr.Precondition("repository %s has had backups, but does not exist now; %s, or add --init to start a new one", url, check)
}

// repositoryKey is equal for the spellings of a URL.
func repositoryKey(url string) string {
	return path.Clean(strings.NewReplacer("s3:https://", "s3:", "s3:http://", "s3:", "s3://", "s3:").Replace(url))
}

// usedRepository returns the key of the repository in which an operation has stored or
// found a backup, or "".
func usedRepository(op *state.VolumeOperation) string {
	if op.Repository == nil || op.BackupID == "" {
		return ""
	}
	return repositoryKey(op.Repository.URL)
}

// hadBackups searches the history of operations, which every feature level has.
func hadBackups(v *state.View, url string) bool {
	key := repositoryKey(url)
	for op := range v.VolumeOperations("") {
		if usedRepository(op) == key {
			return true
		}
	}
	return false
}

// withoutLastUses removes the operations that hadBackups needs from a list that is sorted
// newest first, so that they are never pruned.
func withoutLastUses(past []*state.VolumeOperation) []*state.VolumeOperation {
	seen := map[string]bool{"": true}
	return slices.DeleteFunc(past, func(op *state.VolumeOperation) bool {
		key := usedRepository(op)
		last := !seen[key]
		seen[key] = true
		return last
	})
}

func joinNotes(first, second string) string { return strings.Trim(first+"; "+second, "; ") }
