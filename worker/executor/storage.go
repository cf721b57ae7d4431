package executor

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/worker/engine"
)

// Storage extends Volumes with the search for data.
type Storage interface {
	// Examine returns where the main container of a task has data. That is complete if no other mount can get any.
	Examine(ctx context.Context, t assignment.Task, containerID string) (_ *taskstate.Storage, isComplete bool, _ error)
}

const (
	// Most programs write their first files when they start.
	earlyStorageChecks = 10
	earlyStoragePeriod = time.Second
	storagePeriod      = taskstate.StoragePeriod
	// storageRestFactor bounds the share of time that goes into searching a large volume that does not change.
	storageRestFactor = 200
	// storageResendPeriod applies to a report that the managers have not acted on, as during an upgrade.
	storageResendPeriod = 30 * time.Second
)

// storageCheck looks for data in the mounts of a running container.
type storageCheck struct {
	cancel     context.CancelFunc
	result     atomic.Pointer[storageResult] // nil once it has been taken
	reportedAt time.Time
	isDone     bool // the managers know all of the container's data
}

type storageResult struct {
	storage    *taskstate.Storage
	isComplete bool
}

// examiner returns nil unless c is a main container whose data is tracked.
func (e *Executor) examiner(t assignment.Task, r role, c *engine.Container) Storage {
	hasStorage := r == roleMain && c != nil && c.HasStorage
	if !hasStorage || t.Spec == nil || t.Spec.ServiceLabels[stackspec.OneOffLabel] != "" {
		return nil
	}
	storage, _ := e.cfg.Volumes.(Storage)
	return storage
}

// finalStorage examines a container that has just exited. The result is reported with the end of its task,
// so that the replacement gets what was written last.
func (e *Executor) finalStorage(ctx context.Context, o order, c *engine.Container) (*taskstate.Storage, error) {
	examiner := e.examiner(o.task, o.role, c)
	if examiner == nil || c.State != engine.Exited || o.status.State.Terminal() {
		return nil, nil
	}
	s, _, err := examiner.Examine(ctx, o.task, c.ID)
	if errdefs.IsNotFound(err) || err == nil && s.IsEmpty() {
		return nil, nil
	}
	return s, err
}

// checkExtraReplica refuses to start a second database behind the name of a service.
// Managers refuse that earlier, but only once a task has told them about the image.
func (e *Executor) checkExtraReplica(ctx context.Context, o order) error {
	examiner, canExamine := e.cfg.Volumes.(Storage)
	if !o.task.ExtraReplica || o.role != roleMain || !canExamine {
		return nil
	}
	s, _, err := examiner.Examine(ctx, o.task, o.id)
	if err != nil {
		return err
	}
	target := untrackedDatabase(o.task, s)
	if target == "" {
		return nil
	}
	return apierr.Precondition("a second replica of %s would have separate data at %s, and get part of the writes: run one replica, "+
		"or give each its own data in a named volume with x-claim: {per: replica}; for a cache or a read replica, set the container label %s=%s",
		s.Database, target, volumespec.LabelOnNodeLoss, volumespec.Empty)
}

// untrackedDatabase returns where a database would keep its files, or "" if it has been given a volume for them.
func untrackedDatabase(t assignment.Task, s *taskstate.Storage) string {
	if s.Database == "" {
		return ""
	}
	target := s.Unwritten
	for _, m := range s.Mounts {
		switch {
		case !m.Private:
		case t.VolumeOf(m) != nil:
			return ""
		default:
			target = m.Target
		}
	}
	return target
}

// syncStorageCheck runs the check while the main container does, until the managers know all of its data.
func (e *Executor) syncStorageCheck(ctx context.Context, t *task) {
	m := t.main
	examiner := e.examiner(m.task, roleMain, m.container)
	isWanted := examiner != nil && running(m.container) && !t.status.State.Terminal()
	switch {
	case !isWanted && t.storageCheck != nil:
		t.storageCheck.cancel()
		t.storageCheck = nil
	case !isWanted:
	case t.storageCheck == nil:
		e.startStorageCheck(ctx, t, examiner, storageResult{})
	case !t.storageCheck.isDone:
		e.takeStorage(t)
	case t.storage != nil && !isRecorded(m.task, t.storage): // the cluster was restored from an earlier backup
		e.startStorageCheck(ctx, t, examiner, storageResult{storage: t.storage, isComplete: true})
	}
}

func (e *Executor) startStorageCheck(ctx context.Context, t *task, examiner Storage, known storageResult) {
	ctx, cancel := context.WithCancel(ctx)
	check := &storageCheck{cancel: cancel}
	t.storageCheck = check
	assigned := t.main.task
	key := t.main.memberKey
	id := t.main.container.ID
	examine := func() (*taskstate.Storage, bool, error) { return examiner.Examine(ctx, assigned, id) }
	e.steps.Go(func() error {
		watchStorage(ctx, known, examine, func(r storageResult) {
			check.result.Store(&r)
			e.inbox.touch(key)
		})
		return nil
	})
}

func (e *Executor) takeStorage(t *task) {
	check := t.storageCheck
	r := check.result.Swap(nil)
	if r == nil {
		return
	}
	isKnown := isRecorded(t.main.task, r.storage)
	isNews := !r.storage.IsEmpty() && (t.storage == nil || !slices.Equal(t.storage.Mounts, r.storage.Mounts))
	if isNews || !isKnown && time.Since(check.reportedAt) >= storageResendPeriod {
		t.storage = r.storage
		check.reportedAt = time.Now()
		e.cfg.Report(t.main.taskID, t.published())
	}
	if isKnown && r.isComplete {
		check.cancel()
		check.isDone = true
	}
}

// watchStorage delivers the latest result periodically, until ctx ends.
func watchStorage(ctx context.Context, last storageResult, examine func() (*taskstate.Storage, bool, error), deliver func(storageResult)) {
	for i := 0; ; i++ {
		began := time.Now()
		if !last.isComplete {
			if s, isComplete, err := examine(); err == nil {
				last = storageResult{s, isComplete}
			}
		}
		if last.storage != nil {
			deliver(last)
		}
		period := earlyStoragePeriod
		if i >= earlyStorageChecks {
			period = max(storagePeriod, storageRestFactor*time.Since(began))
		}
		if backoff.Pause(ctx, period) != nil {
			return
		}
	}
}

// isRecorded reports whether the assignment of a task reflects all of s.
func isRecorded(t assignment.Task, s *taskstate.Storage) bool {
	if s.Unwritten != "" && !t.HasEmptyVolume {
		return false
	}
	isUnknown := func(dir string) bool { return !slices.Contains(t.UsedBinds, dir) }
	return !slices.ContainsFunc(s.Untracked, isUnknown) && !slices.ContainsFunc(s.Mounts, func(m taskstate.DataMount) bool {
		v := t.VolumeOf(m)
		if v == nil {
			return !m.File || isUnknown(m.HostPath)
		}
		return m.Private && !v.Private || v.Unchanged && !m.Unchanged
	})
}

// hasUntrackedVolume reports whether a task has data that a new container of it would not get.
func hasUntrackedVolume(t assignment.Task) bool {
	isUntracked := func(m taskstate.DataMount) bool { return m.Volume != "" && t.VolumeOf(m) == nil }
	return t.Status.Storage != nil && slices.ContainsFunc(t.Status.Storage.Mounts, isUntracked)
}
