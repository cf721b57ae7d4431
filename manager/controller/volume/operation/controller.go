package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/internal/metric"
	"shoal/internal/text/plain"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// An operation gives up when its step has been failing for this long without progress.
const (
	patience = 10 * time.Minute // enough for a reboot
	// shortPatience applies while tasks are held down, to background operations, and to the backup of a node that is down,
	// behind which "shoal backup" has other volumes.
	shortPatience = time.Minute
)

// maxErrorBytes limits the text of a stored error.
const maxErrorBytes = 1000

// errFinished interrupts the step of an operation that was cancelled.
var errFinished = errors.New("the operation has finished")

// Config configures a Controller.
type Config struct {
	Store controller.Store
	Agent func(nodeID string) volumerpc.Agent // required to run operations and to read repositories
	// Used returns the latest sample of a volume's size.
	Used func(volumeID string) (int64, bool)
	Tail controller.Tail // optional
	// CloneDependencies plans a temporary clone, owned by a drill, of the services that its service depends on. Optional.
	CloneDependencies func(v *state.View, op *state.VolumeOperation, parent *state.Service) ([]state.Change, error)
	// Peers returns the members of the consensus. Without it, every manager counts as a voter.
	Peers func() []query.Peer

	Log        *slog.Logger          // default: slog.Default()
	Registerer prometheus.Registerer // default: no metrics
}

// Controller runs operations on the leader.
type Controller struct {
	config  Config
	log     *slog.Logger
	metrics *metrics
	slots   *slots

	mu      sync.Mutex
	running map[string]*status // by operation ID
}

// status is what only the leader knows about an operation.
type status struct {
	progress     volumespec.Progress
	queued       bool
	retrying     string    // the last error
	failingSince time.Time // zero after a success
	furthest     int64     // bytes that any attempt of the step has reached
}

// New returns a Controller. It starts nothing: Run and RunPolicies do.
func New(config Config) (*Controller, error) {
	c := &Controller{
		config: config, log: cmp.Or(config.Log, slog.Default()), metrics: newMetrics(config.Store),
		slots: newSlots(), running: map[string]*status{},
	}
	return c, metric.Register(config.Registerer, c.metrics)
}

// Planner returns a planner for one request. The seed must be unique.
func (c *Controller) Planner(v *state.View, seed string, now time.Time) *Planner {
	return &Planner{v: v, seed: seed, now: now, used: c.config.Used}
}

// RunPolicies starts scheduled snapshots and standby refreshes until ctx ends.
func (c *Controller) RunPolicies(ctx context.Context) error {
	c.metrics.leading.Store(true)
	defer c.metrics.leading.Store(false)
	return c.policies().Run(ctx)
}

// Run runs each active operation in its own goroutine until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !c.config.Store.View().IsTrialRebuild() {
		wg.Go(func() { c.enterRepositories(ctx) })
	}
	return controller.Loop(ctx, c.config.Store, controller.Every(10*time.Millisecond), func(context.Context) (time.Time, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for op := range c.config.Store.View().ActiveVolumeOperations() {
			if c.running[op.ID] == nil {
				c.running[op.ID] = &status{}
				wg.Go(func() { c.drive(ctx, op.ID) })
			}
		}
		return time.Time{}, nil
	})
}

// drive runs an operation until it is no longer active.
func (c *Controller) drive(ctx context.Context, id string) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.running, id)
	}()
	delay := backoff.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}
	for ctx.Err() == nil {
		op := c.config.Store.View().VolumeOperation(id)
		if op == nil || !op.Active() {
			return
		}
		err := c.attempt(ctx, op)
		if err != nil && ctx.Err() == nil && !errors.Is(err, errFinished) {
			err = c.failed(ctx, op, err)
		}
		if err == nil || errors.Is(err, errFinished) {
			c.update(id, func(s *status) { *s = status{} })
			delay.Reset()
		} else if delay.Wait(ctx) != nil {
			return
		}
	}
}

// attempt runs the current step once, and records its success.
func (c *Controller) attempt(ctx context.Context, op *state.VolumeOperation) (err error) {
	defer func() { // a panic would recur on every leader
		if value := recover(); value != nil {
			err = fmt.Errorf("internal error: %v", value)
		}
	}()
	if op.Done {
		if !c.await(ctx, time.Time{}, func(v *state.View) bool { return !v.AwaitsNodes() }) { // the garbage may be live
			return ctx.Err()
		}
		return c.commit(ctx, op, func(v *state.View) ([]state.Change, error) { return planCleanup(v, op), nil })
	}
	result, err := c.watched(ctx, op)
	if err != nil {
		return err
	}
	return c.commit(ctx, op, func(v *state.View) ([]state.Change, error) {
		if err := obstacle(v, op); err != nil {
			return nil, err
		}
		if !withinBudget(v, op) {
			return nil, nil // it was used up during the copy, which is repeated
		}
		return planAdvance(v, op, result, time.Now().UTC()), nil
	})
}

// commit applies a plan unless the operation has changed since it was read.
func (c *Controller) commit(ctx context.Context, op *state.VolumeOperation, plan func(*state.View) ([]state.Change, error)) error {
	err := c.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if changed(v, op) {
			return nil, errFinished
		}
		return plan(v)
	})
	if now := c.config.Store.View().VolumeOperation(op.ID); err == nil && !op.Done && now != nil && now.Done {
		c.finished(now)
	}
	return err
}

func changed(v *state.View, op *state.VolumeOperation) bool {
	now := v.VolumeOperation(op.ID)
	return now == nil || now.Version != op.Version
}

// watched runs the current step and interrupts it when an obstacle appears. A call to a
// node that has lost power would not return by itself.
func (c *Controller) watched(ctx context.Context, op *state.VolumeOperation) (volumerpc.Result, error) {
	if err := obstacle(c.config.Store.View(), op); err != nil {
		return volumerpc.Result{}, err
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	wg.Go(func() {
		var cause error
		c.await(ctx, time.Time{}, func(v *state.View) bool {
			if cause = errFinished; !changed(v, op) {
				cause = obstacle(v, op)
			}
			return cause != nil
		})
		cancel(cause)
	})
	result, err := c.step(ctx, op)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return result, err
}

// await waits for a condition, until ctx ends or the deadline, if it is not zero.
func (c *Controller) await(ctx context.Context, deadline time.Time, condition func(*state.View) bool) bool {
	for {
		next := c.config.Store.Changed()
		if condition(c.config.Store.View()) {
			return true
		}
		if !deadline.IsZero() && !time.Now().Before(deadline) || backoff.Until(ctx, next, deadline) != nil {
			return false
		}
	}
}

// failed decides about an error. It returns it if the step should be repeated.
func (c *Controller) failed(ctx context.Context, op *state.VolumeOperation, cause error) error {
	text := plain.Line(cause.Error(), maxErrorBytes)
	var since time.Time
	c.update(op.ID, func(s *status) {
		if s.retrying != text {
			c.log.Warn("volume operation step failed", "operation", op.ID, "type", op.Type, "step", op.Step, "error", text)
		}
		s.retrying, s.failingSince = text, cmp.Or(s.failingSince, time.Now())
		since = s.failingSince
	})
	if op.Done || op.Step == stepStart {
		return cause // there is nothing to undo
	}
	if errdefs.IsUnavailable(cause) || errdefs.IsDeadlineExceeded(cause) || errdefs.IsCanceled(cause) {
		limit := patience
		hasLostSource := op.Type == typeBackup && !clusterWide(op) && down(c.config.Store.View(), op.Parts[0].From.NodeID)
		if op.Background || !op.HeldAt.IsZero() || hasLostSource {
			limit = shortPatience
		}
		if time.Since(since) < limit {
			return cause
		}
		text = fmt.Sprintf("gave up after %s: %s", limit, text)
	}
	return c.commit(ctx, op, func(v *state.View) ([]state.Change, error) {
		if changes, isLive := planLiveFallback(v, op, cause, time.Now()); isLive {
			return changes, nil
		}
		ended, prefix := blamed(v, *op, cause)
		return planFailure(v, ended, prefix+text, time.Now().UTC()), nil
	})
}

// blamed notes what the cause of its failure says about an operation's backup or repository, and returns the start of its error.
func blamed(v *state.View, op state.VolumeOperation, cause error) (_ *state.VolumeOperation, prefix string) {
	op.RepositoryFull = op.Type == typeBackup && op.Step != stepSnapshot && errdefs.IsResourceExhausted(cause)
	if op.Type != typeVerify {
		return &op, ""
	}
	if !errdefs.IsDataLoss(cause) {
		return &op, "backup " + op.BackupID + " could not be checked: "
	}
	if op.Step == stepDrill && !hasPassedDrill(v, op.Parts[0].VolumeID) {
		op.Check = volumespec.CheckNeverStarted
		return &op, "backup " + op.BackupID + " was read back, and may be sound, because no drill of this volume has ever passed: "
	}
	op.Damaged = true
	check := volumespec.CheckDamaged
	prefix = "backup " + op.BackupID + " is damaged: "
	switch op.Step {
	case stepCheck:
		check = volumespec.CheckCommandFailed
	case stepDrill:
		check = volumespec.CheckStartFailed
		prefix = "backup " + op.BackupID + " has failed the drill: "
	}
	op.Check = check
	return &op, prefix
}

func (c *Controller) finished(op *state.VolumeOperation) {
	switch op.Error {
	case "":
		if !op.Background {
			c.log.Info("volume operation finished", "operation", op.ID, "result", op.Result, "downtime", op.Downtime)
		}
	case errSuperseded.Error():
	default:
		c.metrics.failures.WithLabelValues(op.Type).Inc()
		c.log.Warn("volume operation failed", "operation", op.ID, "type", op.Type, "error", op.Error)
	}
}

func (c *Controller) update(id string, change func(*status)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.running[id]; s != nil {
		change(s)
	}
}

// Status returns an operation as the API reports it, with its progress.
func (c *Controller) Status(v *state.View, op *state.VolumeOperation) volumespec.Operation {
	out := Describe(v, op)
	if !op.Done {
		c.update(op.ID, func(s *status) {
			if out.Progress, out.Error = s.progress, s.retrying; s.queued {
				out.Step = "waiting for other transfers"
			}
		})
	}
	return out
}

// List returns the current and recent operations, oldest first.
func (c *Controller) List(v *state.View) []volumespec.Operation {
	list := []volumespec.Operation{}
	for op := range v.VolumeOperations("") {
		list = append(list, c.Status(v, op))
	}
	slices.SortStableFunc(list, func(a, b volumespec.Operation) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return list
}
