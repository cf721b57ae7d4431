package volume

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
)

// source is a location that is being read.
type source struct {
	data       string
	engineName string // or host path; empty while containers cannot mount it
}

// read opens a location. The context ends if it is deleted or overwritten.
func (a *Agent) read(ctx context.Context, l volumespec.Location) (context.Context, source, func(), error) {
	p, err := a.locate(ctx, l)
	if err != nil {
		return nil, source{}, nil, err
	}
	ctx, release, err := a.locks.acquire(ctx, reading, l.ID)
	if err != nil {
		return nil, source{}, nil, err
	}
	s, err := a.sourceOf(ctx, p)
	if err != nil {
		release()
		return nil, source{}, nil, err
	}
	return ctx, s, release, nil
}

func (a *Agent) sourceOf(ctx context.Context, p place) (source, error) {
	s, err := a.driver(p).source(ctx, p)
	if err == nil {
		s.data, err = filepath.EvalSymlinks(s.data)
	}
	return s, err
}

// fill runs fn as the only writer of an inactive location, which it creates if necessary.
func (a *Agent) fill(ctx context.Context, l volumespec.Location, fn func(context.Context, place) error) error {
	p, err := a.locate(ctx, l)
	if err != nil {
		return err
	}
	ctx, release, err := a.locks.acquire(ctx, filling, l.ID)
	if err != nil {
		return err
	}
	defer release()
	p.checkpoint = a.takeCheckpoint(l.ID)
	if err := a.openTarget(ctx, p); err != nil {
		return err
	}
	return fn(ctx, p)
}

func (a *Agent) openTarget(ctx context.Context, p place) error {
	switch {
	case p.Traits().Opaque:
		return noTransfers(p)
	case p.External:
		return apierr.Precondition("location %s is external, and shoal does not overwrite external data", p.ID)
	}
	if err := a.driver(p).create(ctx, p); err != nil {
		return err
	}
	if p.lastName() != "" || !p.present() {
		return apierr.Conflict("location %s is active or in the trash, and cannot be overwritten", p.ID)
	}
	return nil
}

// Copy implements volumerpc.Agent. It continues where an interrupted call ended.
func (a *Agent) Copy(ctx context.Context, r volumerpc.CopyRequest, report volumerpc.Report) (volumerpc.Result, error) {
	if r.From.ID == r.To.ID {
		return volumerpc.Result{}, apierr.Invalid("location %s cannot be copied to itself", r.To.ID)
	}
	if _, err := findTool(volumerpc.Rsync); err != nil {
		return volumerpc.Result{}, err
	}
	t := &pass{final: r.Final, report: report, headroom: a.newHeadroom(r.Headroom)}
	err := a.fill(ctx, r.To, func(ctx context.Context, to place) (err error) {
		t.to = to
		defer t.headroom.release()
		if err := durable.Write(to.file(copyingFile), nil); err != nil {
			return err
		}
		err = a.copyOnce(ctx, r, t)
		// A loop file cannot grow to hold two versions of a large file, but all data fits once.
		if to.hasImage() && errors.Is(err, errTargetFull) {
			t.emptied = true
			if err = cmp.Or(discard(to.data), makeData(to.data)); err == nil {
				err = a.copyOnce(ctx, r, t)
			}
		}
		if err != nil {
			return err
		}
		// After a first pass too, so that the tasks are not down while all data is written.
		if err := flush(to.data); err != nil {
			return err
		}
		if !r.Final {
			a.keepCheckpoint(to.ID, t.source.Checkpoint)
			return nil
		}
		return durable.Remove(to.file(copyingFile))
	})
	return volumerpc.Result{Bytes: []int64{t.source.Allocated}}, err
}

// errTargetFull marks a pass that ran out of space.
var errTargetFull = errors.New("not enough space")

func (a *Agent) copyOnce(ctx context.Context, r volumerpc.CopyRequest, t *pass) error {
	if r.Addr != "" {
		return a.copyRemote(ctx, r, t)
	}
	return a.copyLocal(ctx, r.From, t)
}

func (a *Agent) copyLocal(ctx context.Context, from volumespec.Location, t *pass) error {
	ctx, s, release, err := a.read(ctx, from)
	if err != nil {
		return err
	}
	defer release()
	t.source, err = a.offer(ctx, s, t.final, t.to.checkpoint)
	if err != nil {
		return err
	}
	if err := t.reserve(ctx); err != nil {
		return err
	}
	if err := a.pullLocal(ctx, s, t); err != nil || !t.final {
		return err
	}
	return a.checkIdle(ctx, s.engineName)
}

// offer checks that a source is ready for a pass, and describes it.
func (a *Agent) offer(ctx context.Context, s source, final bool, since *checkpoint) (sourceScan, error) {
	if !final {
		return scanFirst(ctx, s.data)
	}
	if err := a.checkIdle(ctx, s.engineName); err != nil {
		return sourceScan{}, err
	}
	return scanFinal(ctx, s.data, since)
}

// pass is one run of rsync.
type pass struct {
	to      place
	source  sourceScan
	final   bool
	emptied bool // the target was just cleared, and XFS reports the freed space with a delay
	// localSource is the directory that is copied, if it is on this node.
	localSource string
	patched     int64            // bytes that patchFiles has added
	clones      *cloneSet        // may be nil
	live        bool             // containers can mount the source
	report      volumerpc.Report // may be nil
	headroom    *headroom        // nil if the copy may use all free space
}

// reserve checks the free space. rsync writes a changed file beside the old one, so a
// pass that precedes another fails early if there is no room for that.
func (t *pass) reserve(ctx context.Context) error {
	have, err := measure(ctx, t.to.data)
	if err != nil || t.emptied {
		return err
	}
	growth, temporary := t.source.Allocated-have.Allocated, int64(0)
	if t.to.hasImage() { // its space is its own
		return checkSpace(t.to.data, growth)
	}
	if !t.final {
		temporary = t.source.Largest
	}
	if t.headroom != nil && growth > 0 {
		return t.headroom.admit(ctx, t.to.data, growth, temporary)
	}
	return checkSpace(t.to.data, growth+temporary)
}

// pullLocal uses a chrooted sender too: a container could otherwise swap a directory for
// a symbolic link while rsync is reading it.
func (a *Agent) pullLocal(ctx context.Context, s source, t *pass) error {
	if within(t.to.data, s.data) || within(s.data, t.to.data) {
		return apierr.Invalid("cannot copy %s to %s: one contains the other", s.data, t.to.data)
	}
	t.localSource = s.data
	t.live = s.engineName != ""
	return t.pull(ctx, func(ctx context.Context, requests, data *os.File) error { return a.send(ctx, s.data, requests, data) })
}

func within(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// tunnel is rsync's remote shell. It connects to the sender through descriptors 3 and 4.
// rsync waits for it to exit, so the half that the sender ends is in the foreground.
const tunnel = `sh -c 'exec 5<&0; cat <&5 >&4 3<&- & exec cat <&3 4>&-'`

// selinuxLabel is the attribute that each host sets for itself, and refuses to remove.
const selinuxLabel = "security.selinux"

// comparison is the option that tells rsync how to find the changed files.
type comparison string

const (
	bySizeAndTime comparison = ""
	bySize        comparison = "--size-only"
	byChecksum    comparison = "-c"
)

func (t *pass) args(compare comparison, inPlace bool) []string {
	args := []string{"-aHAX", "--numeric-ids", "--delete", "--modify-window=-1", "--partial", "--info=progress2", "--no-h", "--blocking-io", "-e", tunnel}
	// Any filter for attributes replaces the default one, which leaves out those of ACLs.
	args = append(args, "--filter=-x system.*", "--filter=-x "+selinuxLabel)
	// Together, these two corrupt files with rsync before 3.3.
	if inPlace {
		args = append(args, "--inplace")
	} else {
		args = append(args, "--sparse")
	}
	if compare != bySizeAndTime {
		args = append(args, string(compare))
	}
	if t.localSource != "" {
		args = append(args, "--whole-file")
	}
	return append(args, "source::data/", t.to.data+"/")
}

// prepare readies the target, and returns how rsync must compare files: an equal size
// and mtime prove nothing about a file that an earlier copy has left.
func (t *pass) prepare(ctx context.Context) (comparison, error) {
	if err := durable.Remove(t.to.file(restoredFile)); err != nil || isEmpty(t.to.data) {
		return bySizeAndTime, err
	}
	isLocal := t.localSource != ""
	if t.final || isLocal {
		if err := unlinkAliases(ctx, t.to.data); err != nil {
			return bySizeAndTime, err
		}
	}
	isPatched := isLocal && t.patchFiles(ctx) == nil // rsync reports the cause of a failure, if it matters
	if !isPatched {
		t.clones.close()
	}
	switch {
	case isPatched && t.final:
		return bySizeAndTime, nil
	case isPatched:
		return bySize, nil // the final pass finds what has been written since
	case t.final && t.source.markChanges(t.to.data):
		return bySizeAndTime, nil
	case t.final, t.source.Checkpoint != nil:
		return byChecksum, nil
	}
	return bySizeAndTime, nil // without a checkpoint, the final pass compares them
}

// pull runs the receiving rsync against a sender, which must close both of its files.
func (t *pass) pull(ctx context.Context, sender func(ctx context.Context, requests, data *os.File) error) error {
	compare, err := t.prepare(ctx)
	if err != nil {
		return err
	}
	c, err := newRsync(ctx, t.args(compare, t.canUpdateInPlace(ctx))...)
	if err != nil {
		return err
	}
	requests, data, err := pipes()
	if err != nil {
		return err
	}
	c.ExtraFiles, c.Stdout = []*os.File{data.r, requests.w}, &lines{each: t.progress}
	sending, cancel := context.WithCancel(ctx)
	defer cancel()
	sent := make(chan error, 1)
	go func() { sent <- sender(sending, requests.r, data.w) }()
	err = c.run(c.ExtraFiles...)
	if compare == byChecksum && exitCode(err) == exitPartial {
		t.source.Checkpoint = nil // an outdated file may remain
	}
	if err := t.classify(err); err != nil {
		cancel()
		if cause := <-sent; errors.Is(cause, errBlocked) { // any other is a consequence of err
			return cause
		}
		return err
	}
	if err := <-sent; err != nil {
		return err
	}
	t.reportBytes(t.source.Apparent)
	return nil
}

// The exit codes of rsync.
const (
	exitPartial  = 23
	exitVanished = 24
)

func exitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	return 0
}

func (t *pass) classify(err error) error {
	if err == nil {
		return nil
	}
	const protocol, startup, socket, stream, signal, timeout, killed = 2, 5, 10, 12, 20, 30, -1
	code, text := exitCode(err), err.Error()
	switch {
	case strings.Contains(text, "No space left on device"), strings.Contains(text, "quota exceeded"):
		return fmt.Errorf("%w %w", errTargetFull, apierr.Precondition("in %s; free some space or choose another node: %v", t.to.data, err))
	case t.live && !t.final && (code == exitVanished || code == exitPartial && !strings.Contains(text, "[receiver]") && !strings.Contains(text, "[generator]")):
		return nil // files of a live volume changed while they were read
	case slices.Contains([]int{protocol, startup, socket, stream, signal, timeout, killed, exitVanished}, code) && !strings.Contains(text, "@ERROR"):
		return apierr.Unavailable("the transfer was interrupted: %v", err)
	}
	return err
}

// progress parses a line such as "1238099  42%  146.38MB/s  0:00:08".
func (t *pass) progress(line []byte) {
	if fields := bytes.Fields(line); len(fields) > 1 && bytes.HasSuffix(fields[1], []byte("%")) {
		if n, err := strconv.ParseInt(strings.ReplaceAll(string(fields[0]), ",", ""), 10, 64); err == nil {
			t.reportBytes(t.patched + n)
		}
	}
}

func (t *pass) reportBytes(n int64) {
	if t.report != nil {
		t.report(volumespec.Progress{Bytes: n, Total: max(n, t.source.Apparent)})
	}
}
