package volume

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

// damageError means that a repository has delivered wrong data, or has said that some is missing.
// Any other failure to read a backup says nothing about its condition.
type damageError struct{ error }

func (e damageError) Unwrap() error { return e.error }

func isDamage(err error) bool {
	_, is := errors.AsType[damageError](err)
	return is
}

// missingPack matches the messages of restic for a data file that a directory or an S3 server lacks.
var missingPack = regexp.MustCompile(`/data/[0-9a-f]{2}/[0-9a-f]{64}: no such file|specified key does not exist|range is not satisfiable`)

// showsDamage reads the messages of restic, which has no exit code for damage.
func (r repository) showsDamage(err error) bool {
	isCorrupt := mentions(err, "ciphertext verification failed", "invalid data returned", "wrong data returned", "unexpected content", "nonce is invalid")
	isNotIndexed := mentions(err, "not found in repository", "not found in index")
	// From a server, short data may be a connection that broke.
	isTruncated := mentions(err, "file is too short") || filepath.IsAbs(r.URL) && mentions(err, "EOF")
	return isCorrupt || isNotIndexed || isTruncated || missingPack.MatchString(err.Error())
}

// asDataLoss gives damage the kind that the leader knows it by, unless the whole repository has gone.
func (r repository) asDataLoss(ctx context.Context, err error) error {
	if !isDamage(err) {
		return err
	}
	if _, unreachable := r.list(ctx); unreachable != nil {
		return unreachable
	}
	return errdefs.ErrDataLoss.WithMessage(err.Error())
}

// discard removes a new snapshot, if there is one, and returns the cause. restic also stores
// a snapshot without the files that it could not read.
func (r repository) discard(ctx context.Context, id string, cause error) error {
	if id == "" || ctx.Err() != nil {
		return cause
	}
	if err := r.run(ctx, nil, "forget", id); err != nil {
		return apierr.Precondition(`%v; remove the faulty backup with "restic forget %.8s"`, cause, id)
	}
	return cause
}

// judge returns the result for a new snapshot, after an attempt to read it back. Only a damaged one is removed.
func (r repository) judge(ctx context.Context, id string, readErr error) (volumerpc.Result, error) {
	result := volumerpc.Result{BackupID: id[:min(shortID, len(id))], Check: volumespec.CheckReadBack}
	switch {
	case readErr == nil:
		return result, nil
	case errdefs.IsUnavailable(readErr), ctx.Err() != nil: // the leader repeats the call
		return result, readErr
	case isDamage(readErr):
		cause := apierr.Precondition(`the backup cannot be read back: %v; examine the repository with "restic check --read-data"`, readErr)
		return volumerpc.Result{}, r.discard(ctx, id, cause)
	}
	result.Check = volumespec.CheckImpossible
	result.CheckError = readErr.Error()
	result.Note = "warning: it could not be read back: " + result.CheckError
	return result, nil
}
