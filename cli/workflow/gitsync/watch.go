package gitsync

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/internal/backoff"
)

const (
	// statusEvery is how often a task asks for its source.
	statusEvery = gitspec.SyncWait
	// retryEvery is how often a commit is tried again that the cluster has not accepted. A secret may have been missing.
	retryEvery = 5 * time.Minute
	// pollTimeout is above the times for listing, fetching and sending a commit with its dependencies.
	pollTimeout = 10 * time.Minute
	callTimeout = 20 * time.Second
	// reconnectTime is how long the socket may be dead. A new task gets a new one.
	reconnectTime = time.Minute
)

// CodeDeferred is the exit code of a poll that has reported nothing, and should be repeated soon.
const CodeDeferred = 75

// PollProcess returns the process that calls Poll.
type PollProcess func(ctx context.Context, round Round) *exec.Cmd

// watcher decides when to poll.
type watcher struct {
	Task
	api     *client.Client
	process PollProcess

	polledAt, retriedAt time.Time
	dueAt, connectedAt  time.Time
	lastError           string
}

// Watch polls until ctx ends, or until its node runs another version of shoal, whose task then replaces it.
func Watch(ctx context.Context, t Task, process PollProcess) error {
	api, err := t.connect()
	if err != nil {
		return err
	}
	defer api.Close() //nolint:errcheck // only idle connections are left
	w := &watcher{Task: t, api: api, process: process, retriedAt: time.Now(), connectedAt: time.Now()}
	t.logf("watching the Git source of stack %s with shoal %s", t.Stack, t.Version)
	var checkedAt time.Time
	for ctx.Err() == nil {
		began := time.Now()
		w.logChange(w.step(ctx))
		if time.Since(checkedAt) > callTimeout {
			checkedAt = time.Now()
			if version := w.nodeVersion(ctx); version != "" && version != t.Version {
				t.logf("exiting to continue with shoal %s", version)
				return nil
			}
			if time.Since(w.connectedAt) > reconnectTime {
				return fmt.Errorf("the daemon of this node has not responded for %s: exiting to get a new socket", reconnectTime)
			}
		}
		_ = backoff.Pause(ctx, max(statusEvery-time.Since(began), 0)) // the loop checks ctx
	}
	return nil
}

// nodeVersion returns "" if it is not known.
func (w *watcher) nodeVersion(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, statusEvery)
	defer cancel()
	version, err := w.api.Version(ctx) // the daemon may be restarting
	if !client.IsConnectionFailed(err) {
		w.connectedAt = time.Now()
	}
	return version.Version
}

// keepContact asks for the source until ctx ends, so that the leader can tell a slow poll from a task that is stuck.
func (w *watcher) keepContact(ctx context.Context) {
	for backoff.Pause(ctx, statusEvery) == nil {
		_, _ = w.readSource(ctx, w.api, w.polledAt) // the next step logs a failure that lasts
	}
}

func (w *watcher) logChange(err error) {
	text := ""
	if err != nil && !errors.Is(err, context.Canceled) {
		text = err.Error()
	}
	if text != "" && text != w.lastError {
		w.logf("%s", text)
	}
	w.lastError = text
}

// awaitSource returns at once if a poll is due.
func (w *watcher) awaitSource(ctx context.Context) (gitspec.Source, error) {
	if !time.Now().Before(w.dueAt) {
		return w.readSource(ctx, w.api, w.polledAt)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return w.api.AwaitGitSync(ctx, w.Stack, w.polledAt)
}

func (w *watcher) step(ctx context.Context) error {
	source, err := w.awaitSource(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the source from the managers: %w", err)
	}
	if !w.isReady(source) {
		w.dueAt = time.Time{} // the newest commit follows at once
		return nil
	}
	if source.SyncsRequested == source.SyncsDone && time.Now().Before(w.dueAt) {
		return nil
	}
	return w.poll(ctx, source)
}

func (w *watcher) poll(ctx context.Context, source gitspec.Source) error {
	retries := time.Since(w.retriedAt) >= retryEvery
	timeout := pollTimeout + buildTime(source)
	polling, cancel := context.WithTimeout(ctx, timeout)
	var contact sync.WaitGroup
	contact.Go(func() { w.keepContact(polling) })
	err := w.process(polling, Round{Retries: retries}).Run()
	cancel()
	contact.Wait()
	if exit, hasExited := errors.AsType[*exec.ExitError](err); hasExited && exit.ExitCode() == CodeDeferred || ctx.Err() != nil {
		return nil
	}
	w.polledAt = time.Now()
	w.dueAt = w.polledAt.Add(source.Interval)
	if retries {
		w.retriedAt = w.polledAt
	}
	if err == nil {
		return nil
	}
	failure := gitspec.Failure{Error: fmt.Sprintf("reading the repository has ended with %q: it may need more than the task's memory, or more than %s", err, timeout)}
	return errors.Join(errors.New(failure.Error), w.report(ctx, w.api, gitspec.Report{Sync: source.SyncsRequested, Failure: failure}))
}
