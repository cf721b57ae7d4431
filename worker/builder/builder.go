// Package builder runs the builds that managers pass to this node, one at a time, and keeps all of shoal's builds
// from taking the memory and the disk space that the node's tasks need.
package builder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/containerd/errdefs"

	"shoal/api/imagespec"
	"shoal/core/imagebuild"
	"shoal/internal/apierr"
)

// maxBuilds includes those that wait, each of which has its context on the disk.
const maxBuilds = 16

// Config configures a Builder. All fields are required.
type Config struct {
	Engine func() imagebuild.Engine
	// Dir returns the directory for contexts, which is on the disk of Resources.
	Dir       func() string
	Proc      string // where procfs is mounted
	Resources func() Resources
	// Record runs a build so that what it leaves on the engine can be removed later.
	Record func(ctx context.Context, build func() error) error
	// Keep gives a built image a name, and lets it expire when no revision uses it.
	Keep func(ctx context.Context, id, name string) error
}

// Builder runs builds.
type Builder struct {
	cfg    Config
	turn   chan struct{} // has a token while a build runs
	builds atomic.Int32
}

// New returns a Builder.
func New(cfg Config) *Builder { return &Builder{cfg: cfg, turn: make(chan struct{}, 1)} }

// Serve serves assignment.BuildPath. It returns an error only before the response has begun.
func (b *Builder) Serve(w http.ResponseWriter, r *http.Request) error {
	defer b.builds.Add(-1)
	if b.builds.Add(1) > maxBuilds {
		return apierr.Precondition("%d builds are waiting, which is the limit: try again later, or add a builder", maxBuilds)
	}
	request, body, err := imagebuild.ReadRequest(r.Body)
	if err != nil {
		return err
	}
	archive, err := b.receive(r.Context(), request, body)
	if err != nil {
		return err
	}
	defer archive.Close()
	send := imagebuild.NewEventWriter(w)
	step := func(text string) { send(imagespec.BuildEvent{Step: text}) }
	result, err := b.run(r.Context(), request, archive, step)
	failure, hasFailed := errors.AsType[*imagespec.BuildFailure](err)
	switch {
	case err == nil:
		send(imagespec.BuildEvent{Result: &result})
	case hasFailed:
		send(imagespec.BuildEvent{Failure: failure})
	case isRefusal(err):
		send(imagespec.BuildEvent{Failure: &imagespec.BuildFailure{Message: err.Error()}})
	default: // as when the engine restarts; without a last event, the client tries again
		step("interrupted: " + err.Error())
	}
	return nil
}

// isRefusal reports whether the engine or the guard has responded, so that another attempt would only hide the cause.
func isRefusal(err error) bool {
	return errdefs.IsFailedPrecondition(err) || errdefs.IsInvalidArgument(err) || errdefs.IsNotFound(err) || errdefs.IsInternal(err)
}

func (b *Builder) receive(ctx context.Context, request imagespec.BuildRequest, body io.Reader) (*imagebuild.Archive, error) {
	if b.cfg.Resources().shortage() != "" {
		// Recording a build frees space first. This one tells a client at once if that is not enough.
		if err := b.Guard(ctx, func(context.Context, imagebuild.Limits) error { return nil }); err != nil {
			return nil, err
		}
	}
	key := request.Stack + "/" + request.Names[0]
	return imagebuild.Receive(b.cfg.Dir(), key, []byte(request.Dockerfile), &guardedReader{Reader: body, resources: b.cfg.Resources})
}

// guardedReader keeps a context from filling the disk.
type guardedReader struct {
	io.Reader
	resources func() Resources
	unchecked int
}

func (r *guardedReader) Read(p []byte) (int, error) {
	const checkEveryBytes = 8 << 20
	if r.unchecked > checkEveryBytes {
		r.unchecked = 0
		if shortage := r.resources().shortage(); shortage != "" {
			return 0, apierr.Precondition("the build context was not stored: %s", shortage)
		}
	}
	n, err := r.Reader.Read(p)
	r.unchecked += n
	return n, err
}

func (b *Builder) awaitTurn(ctx context.Context, step func(string)) error {
	if len(b.turn) > 0 {
		step("waiting for another build on this node")
	}
	select {
	case b.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (b *Builder) run(ctx context.Context, request imagespec.BuildRequest, archive *imagebuild.Archive, step func(string)) (result imagespec.BuildResult, _ error) {
	if err := b.awaitTurn(ctx, step); err != nil {
		return result, err
	}
	defer func() { <-b.turn }()
	timeout := &imagespec.BuildFailure{Message: fmt.Sprintf("the build was stopped after %.0f minutes, which is the limit", imagespec.BuildTimeout.Minutes())}
	ctx, cancel := context.WithTimeoutCause(ctx, imagespec.BuildTimeout, timeout)
	defer cancel()
	var files imagebuild.Context
	if request.RemoteContext == "" {
		files = archive
	}
	engine := b.cfg.Engine()
	engine.Step = step
	engine.Stack = request.Stack
	engine.Foreign = request.Foreign
	err := b.Guard(ctx, func(ctx context.Context, limits imagebuild.Limits) error {
		engine.Limits = limits
		built, err := engine.Build(ctx, request.BuildOptions, files)
		if err == nil {
			result, err = b.publish(ctx, engine, request, built)
		}
		return err
	})
	return result, err
}

func (b *Builder) publish(ctx context.Context, engine imagebuild.Engine, request imagespec.BuildRequest, built imagebuild.Built) (imagespec.BuildResult, error) {
	result := imagespec.BuildResult{
		ID: built.ID, Platform: built.Platform, Bases: built.Bases, Images: map[string]string{}, Version: imagespec.BuildVersion,
	}
	for _, name := range request.Names {
		result.Images[name] = imagespec.BuiltName(name, built.ID)
		if err := b.cfg.Keep(ctx, built.ID, result.Images[name]); err != nil {
			return result, err
		}
		if !slices.Contains(request.Tags, name) {
			continue
		}
		if err := b.cfg.Keep(ctx, built.ID, name); err != nil { // or the tag would count as a user's
			return result, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(request.Push)) {
		pushed, err := engine.Push(ctx, name, request.Push[name])
		if err != nil {
			return result, &imagespec.BuildFailure{Message: err.Error()}
		}
		if slices.Contains(request.Names, name) {
			result.Images[name] = pushed
		}
	}
	return result, nil
}
