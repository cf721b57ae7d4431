package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"golang.org/x/sys/unix"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/worker/engine"
)

const (
	defaultHookTime  = 30 * time.Second
	defaultPauseTime = time.Minute
	// pauseKey admits one pause at a time. It guards the journal.
	pauseKey = "/pause"
)

// capture is the snapshot of one volume.
type capture struct {
	*pass
	from    source
	reflink bool
}

// Snapshot implements volumerpc.Agent.
func (a *Agent) Snapshot(ctx context.Context, r volumerpc.SnapshotRequest, report volumerpc.Report) (result volumerpc.Result, err error) {
	if _, err := findTool(volumerpc.Rsync); err != nil {
		return result, err
	}
	seen := map[string]bool{}
	for _, pair := range r.Pairs {
		seen[pair.From.ID], seen[pair.To.ID] = true, true
	}
	if len(r.Pairs)+len(r.Held) == 0 || len(seen) != 2*len(r.Pairs) {
		return result, apierr.Invalid("a snapshot needs at least one pair of locations, and each location only once")
	}
	gate, leave := a.barriers.enter(r.Barrier)
	defer leave()
	hasFailed := func(pair volumerpc.Pair) bool {
		_, isKnown := a.uncloneable.Load(pair.From.ID)
		return isKnown
	}
	isRepetition := gate != nil && slices.ContainsFunc(r.Pairs, hasFailed)
	result, err = a.capture(ctx, r, gate, !isRepetition, report)
	if gate != nil && (errors.Is(err, errNotCloned) || errors.Is(err, errNoCloneRoom)) { // all nodes must start again
		a.markUncloneable(r.Pairs)
		return result, apierr.Unavailable("%v", err)
	}
	switch {
	case errors.Is(err, errNotCloned):
		a.cfg.Log.Info("copying files for snapshots, because some cannot be cloned", "error", err)
		a.markUncloneable(r.Pairs)
	case errors.Is(err, errNoCloneRoom):
		a.cfg.Log.Info("repeating a snapshot without clones", "reason", errNoCloneRoom)
	default:
		return result, err
	}
	return a.capture(ctx, r, nil, false, report)
}

func (a *Agent) markUncloneable(pairs []volumerpc.Pair) {
	for _, pair := range pairs {
		a.uncloneable.Store(pair.From.ID, true)
	}
}

// errNotCloned has causes such as a file with chattr +C on Btrfs, or one that ZFS has not written yet.
var errNotCloned = errors.New("clone the files")

func (a *Agent) capture(ctx context.Context, r volumerpc.SnapshotRequest, gate *barrier, mayClone bool, report volumerpc.Report) (result volumerpc.Result, err error) {
	err = a.openPairs(ctx, r.Pairs, nil, func(ctx context.Context, captures []capture) error {
		if err := a.precopy(ctx, captures, a.newHeadroom(&r.Headroom), report); err != nil || r.Precopy {
			return err
		}
		var clones []*cloneSet
		for _, c := range captures {
			if mayClone && !c.reflink {
				c.clones = newCloneSet(c.from.data)
				defer c.clones.close()
			}
			if c.clones != nil {
				clones = append(clones, c.clones)
				_ = flush(c.from.data) // or else the clones would wait for that
			}
		}
		if err := gate.pass(ctx, volumerpc.Precopied); err != nil {
			return err
		}
		if result.TakenAt, result.Paused, err = a.quiesced(ctx, pause{captures: captures, held: r.Held, gate: gate}, r.Quiesce); err != nil {
			return err
		}
		if err := applyClones(ctx, clones); err != nil {
			return err
		}
		result.Bytes, err = complete(ctx, captures)
		return err
	})
	return result, err
}

// openPairs runs fn while it holds all locations of pairs.
func (a *Agent) openPairs(ctx context.Context, pairs []volumerpc.Pair, open []capture, fn func(context.Context, []capture) error) error {
	if len(pairs) == 0 {
		return fn(ctx, open)
	}
	ctx, from, release, err := a.read(ctx, pairs[0].From)
	if err != nil {
		return err
	}
	defer release()
	return a.fill(ctx, pairs[0].To, func(ctx context.Context, to place) error {
		_, hasFailed := a.uncloneable.Load(pairs[0].From.ID)
		reflink := !hasFailed && canReflink(from.data, to.data)
		return a.openPairs(ctx, pairs[1:], append(open, capture{&pass{to: to}, from, reflink}), fn)
	})
}

// canReflink reports whether two directories are on one file system that can clone files.
func canReflink(from, to string) bool {
	var a, b unix.Stat_t
	if unix.Stat(from, &a) != nil || unix.Stat(to, &b) != nil || a.Dev != b.Dev || within(to, from) {
		return false
	}
	var files [2]int
	for i := range files {
		fd, err := unix.Open(to, unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
		if err != nil {
			return false
		}
		defer unix.Close(fd) //nolint:errcheck // nothing was written
		files[i] = fd
	}
	return unix.IoctlFileClone(files[0], files[1]) == nil
}

func (p place) partial() string { return filepath.Join(filepath.Dir(p.data), partialDir) }

// precopy copies the live volumes, so that little remains for the pause.
func (a *Agent) precopy(ctx context.Context, captures []capture, room *headroom, report volumerpc.Report) (err error) {
	defer room.release()
	var done, total int64
	for _, c := range captures {
		c.source, err = scanFirst(ctx, c.from.data)
		if err != nil {
			return err
		}
		total += c.source.Apparent
	}
	for _, c := range captures {
		if report != nil {
			c.report = func(p volumespec.Progress) {
				report(volumespec.Progress{Bytes: min(done+p.Bytes, total), Total: total})
			}
		}
		c.headroom = room
		if c.reflink { // it takes space later, as the volume changes
			err = cmp.Or(os.RemoveAll(c.to.partial()), room.admit(ctx, c.to.data, 0, 0))
		} else {
			err = a.copyLive(ctx, c)
		}
		if err != nil {
			return err
		}
		done += c.source.Apparent
	}
	return nil
}

func (a *Agent) copyLive(ctx context.Context, c capture) error {
	if err := c.reserve(ctx); err != nil {
		return err
	}
	if err := createPlaceholders(ctx, c.from.data, c.to); err != nil {
		return err
	}
	return a.pullLocal(ctx, c.from, c.pass)
}

// complete makes the snapshots durable, and returns their sizes.
func complete(ctx context.Context, captures []capture) (sizes []int64, _ error) {
	for _, c := range captures {
		if c.reflink {
			if err := replace(c.to.data, c.to.partial()); err != nil {
				return nil, err
			}
		}
		u, err := measure(ctx, c.to.data)
		if err = cmp.Or(err, flush(c.to.data)); err != nil {
			return nil, err
		}
		sizes = append(sizes, u.Allocated)
	}
	return sizes, nil
}

// journal is on disk from before the first hook until after the last one.
type journal struct {
	Containers []string
	Quiesce    volumespec.Quiesce
	// Sidecars are paused with their main container, but lack its programs. One-off tasks count
	// as such, because they do not run the server that the commands are for.
	Sidecars []string `json:",omitempty"`
}

// hooked returns the containers in which the pre and post commands run.
func (j journal) hooked() []string {
	return slices.DeleteFunc(slices.Clone(j.Containers), func(id string) bool { return slices.Contains(j.Sidecars, id) })
}

func (a *Agent) journalPath() string { return filepath.Join(a.cfg.StateDir, "paused.json") }

// pause is the work that a snapshot does while the writers are paused.
type pause struct {
	captures []capture
	held     []volumespec.Location
	gate     *barrier // may be nil
}

// quiesced finishes the copies while the containers that write to the volumes are paused.
func (a *Agent) quiesced(ctx context.Context, p pause, q volumespec.Quiesce) (at time.Time, paused time.Duration, err error) {
	_, release, err := a.locks.acquire(ctx, using, pauseKey)
	if err != nil {
		return at, 0, err
	}
	defer release()
	if err := a.resume(ctx); err != nil {
		return at, 0, err
	}
	writers, err := a.writers(ctx, p)
	if err != nil {
		return at, 0, err
	}
	j := journal{Quiesce: q}
	for _, w := range writers {
		if w.Health == engine.Starting { // a pause would end its start period
			return at, 0, apierr.Unavailable("waiting for container %s to become healthy", w.Name)
		}
		if !w.Paused {
			j.Containers = append(j.Containers, w.ID)
		}
		isSidecar := slices.ContainsFunc(writers, func(main engine.VolumeUser) bool { return a.isSidecarOf(w, main.Name) })
		if isSidecar || w.Labels[stackspec.OneOffLabel] != "" {
			j.Sidecars = append(j.Sidecars, w.ID)
		}
	}
	if err := writeJSON(a.journalPath(), j); err != nil {
		return at, 0, err
	}
	defer func() { err = errors.Join(err, a.resume(context.WithoutCancel(ctx))) }()
	for _, id := range j.hooked() {
		if err := a.hook(ctx, id, "pre", q.Pre, q.Timeout); err != nil {
			return at, 0, err
		}
	}
	if err := p.gate.pass(ctx, volumerpc.Prepared); err != nil {
		return at, 0, err
	}
	return a.whilePaused(ctx, j, func(ctx context.Context) error { return a.finish(ctx, p, writers) })
}

func (a *Agent) whilePaused(ctx context.Context, j journal, fn func(context.Context) error) (at time.Time, paused time.Duration, err error) {
	if len(j.Containers) == 0 {
		return time.Now(), 0, fn(ctx)
	}
	limit, began := cmp.Or(j.Quiesce.PauseTimeout, defaultPauseTime), time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, limit,
		apierr.Precondition("the snapshot needs a pause of more than %s; raise the pause timeout in the claim's quiesce settings", limit))
	defer cancel()
	for _, id := range j.Containers {
		// If it were cancelled, the engine could complete the pause after it has been undone.
		pausing, cancel := context.WithTimeout(context.WithoutCancel(ctx), defaultHookTime)
		err := a.engine.Pause(pausing, id)
		cancel()
		if err != nil {
			return at, 0, apierr.Unavailable("pause container %.12s: %v", id, err)
		}
	}
	at = time.Now()
	// The timeout also holds if the copy hangs in the kernel. resume reports failures.
	unpause := sync.OnceFunc(func() { _ = a.unpause(context.WithoutCancel(ctx), j) })
	defer context.AfterFunc(ctx, unpause)()
	if err = fn(ctx); ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	unpause()
	return at, time.Since(began), err
}

// finish makes the copies equal to their sources, and checks that nothing wrote meanwhile.
func (a *Agent) finish(ctx context.Context, p pause, before []engine.VolumeUser) error {
	if err := a.flushHeld(ctx, p.held); err != nil {
		return err
	}
	if err := p.gate.pass(ctx, volumerpc.Paused); err != nil {
		return err
	}
	for _, c := range p.captures {
		if err := a.finishCapture(ctx, c); err != nil {
			return err
		}
	}
	p.gate.reach(volumerpc.Captured)
	if len(p.held) > 0 {
		if err := p.gate.pass(ctx, volumerpc.Captured); err != nil {
			return err
		}
	}
	after, err := a.writers(ctx, p)
	if err == nil && !slices.EqualFunc(before, after, func(b, a engine.VolumeUser) bool { return a.ID == b.ID && a.Paused }) {
		return apierr.Unavailable("a container started or stopped during the snapshot")
	}
	return err
}

// flushHeld sends the writes of this node to the shared storage, where the node that copies can see them.
func (a *Agent) flushHeld(ctx context.Context, held []volumespec.Location) error {
	for _, l := range held {
		_, from, release, err := a.read(ctx, l)
		if err != nil {
			return err
		}
		err = flush(from.data)
		release()
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *Agent) finishCapture(ctx context.Context, c capture) error {
	if c.reflink {
		err := copyTree(ctx, c.from.data, c.to.partial(), "always")
		if exitCode(err) > 0 {
			return fmt.Errorf("%w: %w", errNotCloned, err)
		}
		return err
	}
	changed, err := scanFinal(ctx, c.from.data, c.source.Checkpoint)
	if err != nil {
		return err
	}
	return a.pullLocal(ctx, c.from, &pass{to: c.to, source: changed, final: true, clones: c.clones})
}

// writers returns the running containers that can write to the volumes, ordered by ID.
func (a *Agent) writers(ctx context.Context, p pause) ([]engine.VolumeUser, error) {
	users, err := a.engine.VolumeUsers(ctx, "")
	users = slices.DeleteFunc(users, func(u engine.VolumeUser) bool {
		writesHeld := slices.ContainsFunc(p.held, func(l volumespec.Location) bool { return u.Writable[l.EngineName] })
		return !writesHeld && !slices.ContainsFunc(p.captures, func(c capture) bool { return u.Writable[c.from.engineName] })
	})
	slices.SortFunc(users, func(a, b engine.VolumeUser) int { return cmp.Compare(a.ID, b.ID) })
	return users, err
}

// hook omits the command from errors, because its arguments may hold a password.
func (a *Agent) hook(ctx context.Context, id, name string, command []string, limit time.Duration) error {
	if len(command) == 0 {
		return nil
	}
	limit = cmp.Or(limit, defaultHookTime)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	out, err := a.engine.Exec(limited, id, container.ExecOptions{Cmd: command})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case limited.Err() != nil:
		return apierr.Precondition("the %s-snapshot command did not finish within %s in container %.12s", name, limit, id)
	case errdefs.IsNotFound(err), errdefs.IsConflict(err):
		return nil // the container has stopped, which finish detects if it matters
	case err != nil:
		return fmt.Errorf("run the %s-snapshot command in container %.12s: %w", name, id, err)
	case out.ExitCode != 0:
		return apierr.Precondition("the %s-snapshot command exited with code %d in container %.12s: %s", name, out.ExitCode, id, out.Last)
	}
	return nil
}

func (a *Agent) unpause(ctx context.Context, j journal) (failed error) {
	for _, id := range j.Containers {
		if err := a.unpauseContainer(ctx, id); err != nil {
			failed = apierr.Unavailable("unpause container %.12s: %v", id, err)
		}
	}
	return failed
}

// resume undoes what the journal lists. The journal stays until the engine has responded.
func (a *Agent) resume(ctx context.Context) error {
	var j *journal
	err := readJSON(a.journalPath(), &j)
	if err != nil || j == nil {
		return err
	}
	if err := a.unpause(ctx, *j); err != nil {
		return err
	}
	for _, id := range j.hooked() {
		err = errors.Join(err, a.hook(ctx, id, "post", j.Quiesce.Post, j.Quiesce.Timeout))
	}
	if ctx.Err() != nil || errdefs.IsUnavailable(err) {
		return err
	}
	return errors.Join(err, durable.Remove(a.journalPath()))
}

func (a *Agent) recoverPause(ctx context.Context) error {
	_, release, err := a.locks.acquire(ctx, using, pauseKey)
	if err != nil {
		return err
	}
	defer release()
	return a.resume(ctx)
}
