package operation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/raftstore/state"
)

const (
	preparePace = 500 * time.Millisecond
	// prepareEvery is shorter than any lease, so a promotion relies on a check from after the loss of the node.
	prepareEvery = 10 * time.Second
	// pullPause follows a failed pull, to spare the registry.
	pullPause    = 30 * time.Second
	checkTimeout = 30 * time.Second
	pullTimeout  = time.Hour
)

// TaskHost extends the agent of a node, so that it can prepare for the tasks that follow their data.
// A node that can check paths also honors the Policy of a pull.
type TaskHost interface {
	volumerpc.PathChecker
	Prepull(context.Context, assignment.Prepull) error
}

// pullError is the failure to get an image.
type pullError struct{ fixableError }

func (e pullError) Unwrap() error { return e.fixableError }

// prepareMove has the target of a move get the images of its tasks, and fails if they could not start there.
func (c *Controller) prepareMove(ctx context.Context, op *state.VolumeOperation) error {
	if op.Type != typeMove {
		return nil
	}
	for _, r := range moveRequirements(c.config.Store.View(), op) {
		if err := c.prepare(ctx, r, func(error) {}); err != nil {
			return withFix(err)
		}
	}
	return nil
}

// prepare has a node get the images that it lacks, and returns why a task could not start there.
// It passes its verdict so far to beforePull, because a pull may take long.
func (c *Controller) prepare(ctx context.Context, r requirements, beforePull func(error)) error {
	host, ok := c.config.Agent(r.nodeID).(TaskHost)
	if !ok {
		return nil
	}
	paths, images, err := findMissing(ctx, host, r)
	switch {
	case err != nil:
		return fmt.Errorf("cannot check whether service %s can start on node %s: %w", r.service, r.host, err)
	case len(paths) > 0:
		list := strings.Join(paths, ", ")
		return r.cannotStart("it lacks the bind source "+list, fmt.Sprintf("create %s on node %s", list, r.host))
	}
	for _, image := range images {
		if image.Policy == runspec.PullNever {
			return r.cannotStart("it lacks image "+image.Image+", which it may not pull", `add the image with "docker load" on node `+r.host)
		}
		beforePull(fmt.Errorf("node %s is still fetching image %s of service %s", r.host, image.Image, r.service))
		if err := pull(ctx, host, image); noderpc.IsUnreachable(err) {
			return c.onNode(r.nodeID, err)
		} else if err != nil {
			return pullError{r.cannotStart(err.Error(), r.imageFix(image))}
		}
	}
	return nil
}

// findMissing changes nothing on the node. It is ErrNotImplemented if the node is too old to tell.
func findMissing(ctx context.Context, host TaskHost, r requirements) (paths []string, images []assignment.Prepull, _ error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	missing, err := host.MissingPaths(ctx, volumerpc.Paths{Paths: r.binds})
	if err != nil {
		return nil, nil, err
	}
	for _, image := range r.images {
		lookup := image
		lookup.Policy = runspec.PullNever
		lookup.Auth = ""
		if err := host.Prepull(ctx, lookup); errdefs.IsNotFound(err) {
			images = append(images, image)
		} else if err != nil {
			return nil, nil, err
		}
	}
	return missing.Paths, images, nil
}

func pull(ctx context.Context, host TaskHost, image assignment.Prepull) error {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	return host.Prepull(ctx, image)
}

func (r requirements) cannotStart(cause, fix string) fixableError {
	return fixableError{fmt.Sprintf("service %s cannot start on node %s: %s", r.service, r.host, cause), fix}
}

func (r requirements) imageFix(image assignment.Prepull) string {
	if image.ImageID != "" {
		return `start a node that has the image, or build it again with "shoal stack deploy"`
	}
	return fmt.Sprintf(`run "docker pull %s" on node %s, or renew the credentials with "shoal service update --with-registry-auth %s"`,
		image.Image, r.host, r.service)
}

// preparer keeps the nodes of standby copies able to start their tasks, for one term. Its verdicts
// are not stored: a new leader has its own before any lease can end.
type preparer struct {
	operations *Controller

	mu      sync.Mutex
	watches map[string]*watch // by the key of their requirements
}

// watch is the repeated check of one node's requirements. The preparer's lock guards it.
type watch struct {
	requirements requirements
	verdict      error
	stop         context.CancelFunc
}

func newPreparer(c *Controller) *preparer {
	return &preparer{operations: c, watches: map[string]*watch{}}
}

// verdict returns why a task could not start, or errUnchecked.
func (p *preparer) verdict(r requirements) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w := p.watches[r.key()]; w != nil {
		return w.verdict
	}
	return errUnchecked
}

func (p *preparer) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	store := p.operations.config.Store
	for {
		changed := store.Changed()
		p.update(ctx, &wg, allFailoverRequirements(store.View()))
		if backoff.Pause(ctx, preparePace) != nil || backoff.Until(ctx, changed, time.Time{}) != nil {
			return
		}
	}
}

func allFailoverRequirements(v *state.View) map[string]requirements {
	wanted := map[string]requirements{}
	for claim := range v.VolumeClaims() {
		if claim.Spec.Failover == nil {
			continue
		}
		for _, p := range v.VolumesOfClaim(claim.Spec.Name) {
			for _, r := range failoverRequirements(v, p) {
				wanted[r.key()] = r
			}
		}
	}
	return wanted
}

// update starts and stops watches, and gives the others the current credentials.
func (p *preparer) update(ctx context.Context, wg *sync.WaitGroup, wanted map[string]requirements) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.watches, func(key string, w *watch) bool {
		_, isWanted := wanted[key]
		if !isWanted {
			w.stop()
		}
		return !isWanted
	})
	for key, r := range wanted {
		if w := p.watches[key]; w != nil {
			w.requirements = r
			continue
		}
		ctx, stop := context.WithCancel(ctx)
		w := &watch{requirements: r, verdict: errUnchecked, stop: stop}
		p.watches[key] = w
		wg.Go(func() { p.repeat(ctx, w) })
	}
}

// repeat checks until ctx ends, because images can be pruned and paths removed at any time.
func (p *preparer) repeat(ctx context.Context, w *watch) {
	record := func(verdict error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		w.verdict = verdict
	}
	for hasPullFailed := false; ; {
		p.mu.Lock()
		r := w.requirements
		p.mu.Unlock()
		err := p.operations.prepare(ctx, r, func(interim error) {
			if !hasPullFailed { // the failure says more than the next attempt
				record(interim)
			}
		})
		if ctx.Err() != nil {
			return
		}
		record(err)
		_, hasPullFailed = errors.AsType[pullError](err)
		wait := prepareEvery
		if hasPullFailed {
			wait = pullPause
		} else if errdefs.IsUnavailable(err) {
			wait = time.Second
		}
		if backoff.Pause(ctx, wait) != nil {
			return
		}
	}
}
