package operation

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/containerd/errdefs"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/shellword"
	"shoal/raftstore/state"
)

// levelRepositoryInit is the feature level of volumespec.Repository.Init.
const levelRepositoryInit = 3

// xfsLogBytes is the least that an XFS file system takes of its image.
const xfsLogBytes = 64 << 20

// upload stores the snapshot of a backup. restic has no lock for initialization, and two
// runs at once leave two master keys. So only one backup at a time looks for a repository,
// and if it is missing, the others wait until that backup has begun to send data.
func (c *Controller) upload(ctx context.Context, op *state.VolumeOperation, r volumerpc.Repository,
	name string,
) (volumerpc.Result, error) {
	wanted := []slot{{repository: repositoryKey(r.URL)}}
	if err := c.slots.acquire(ctx, wanted); err != nil {
		return volumerpc.Result{}, err
	}
	release := sync.OnceFunc(func() { c.slots.release(wanted) })
	defer release()

	from := op.Parts[0].Snapshot
	agent, report := c.config.Agent(from.NodeID), c.report(op, 0)
	_, err := agent.ListBackups(ctx, r)
	switch v := c.config.Store.View(); {
	case err == nil:
		release()
	case !errdefs.IsNotFound(err):
		return volumerpc.Result{}, err
	case (storedAt(v, r.URL) != nil || hadBackups(v, r.URL)) && !op.Repository.Init:
		return volumerpc.Result{}, missingRepository(v, r.URL)
	}
	request := volumerpc.BackupRequest{From: from, Repository: r, Volume: name, TakenAt: op.TakenAt, Init: op.Repository.Init}
	request.Origin = originOf(c.config.Store.View(), op)
	initialized := err != nil
	result, err := agent.Backup(ctx, request, func(p volumespec.Progress) {
		release()
		report(p)
	})
	if errdefs.IsDataLoss(err) { // the node remembers more than the cluster, as after a restore
		return result, missingRepository(c.config.Store.View(), r.URL)
	}
	if initialized {
		result.Note = joinNotes("initialized a new repository at "+r.URL, result.Note)
	}
	if part := op.Parts[0]; part.From.Driver == volumespec.XFS && part.Bytes > part.From.Size-xfsLogBytes {
		// Files that share blocks through reflinks are restored as separate copies.
		result.Note = joinNotes(result.Note, "warning: a restore needs "+bytesText(part.Bytes)+", and may require a resize")
	}
	return result, err
}

func missingRepository(v *state.View, url string) error {
	check, start := "check the URL", "add --init"
	if path.IsAbs(url) {
		check = "check that it is mounted on this node"
	}
	if !v.HasLevel(levelRepositoryInit) {
		start = fmt.Sprintf(`run "restic init --repo %s" on this node`, shellword.Quote(url))
	}
	return apierr.Precondition("repository %s has had backups, but does not exist now; %s, or %s to start a new one", url, check, start)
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
