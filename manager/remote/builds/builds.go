// Package builds passes a client's build to the node that runs it. It works on any manager.
package builds

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/core/assignment"
	"shoal/core/imagebuild"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/authz"
	"shoal/manager/plan/rbac"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// copyTimeout is for an image of a few gigabytes on a slow link.
const copyTimeout = 10 * time.Minute

// Server serves imagespec.BuildPath.
type Server struct {
	NodeID string // of this manager
	View   func() *state.View
	// Nodes takes a node ID as the host of a URL.
	Nodes noderpc.Sender
	// Find returns the platform of a built image, or errdefs.ErrNotFound if no node has it.
	Find func(ctx context.Context, imageID string) (swarm.Platform, error)
	Pull func(ctx context.Context, nodeID string, image assignment.Prepull) error
	// Own records the stack of a built image.
	Own func(ctx context.Context, imageID, stack string, names []string) error
	Log *slog.Logger
}

// Serve returns an error only before the response has begun.
func (s Server) Serve(w http.ResponseWriter, r *http.Request) error {
	request, files, err := imagebuild.ReadRequest(r.Body)
	if err != nil {
		return err
	}
	v := s.View()
	caller := authz.CallerOf(r.Context())
	rights := access.Rights{Role: access.Admin}
	if caller.Rights != nil {
		rights = caller.Rights.For(request.Stack)
	}
	if err := admit(rights, request); err != nil {
		return err
	}
	if request.Reuse != "" {
		return s.reuse(r.Context(), w, request)
	}
	self := v.Node(s.NodeID)
	if self == nil {
		return apierr.Unavailable("this manager is starting; try again")
	}
	builder, err := chooseBuilder(v, self, request.Stack, request.Platform)
	if err != nil {
		return err
	}
	if err := checkBases(v, rights, request, builder); err != nil {
		return err
	}
	request.Foreign = rbac.ForeignImages(v, rights)
	if !rights.Has(access.Engine) {
		files = http.MaxBytesReader(nil, io.NopCloser(files), imagebuild.MaxArchiveBytes)
	}
	events, err := s.start(r.Context(), builder, withLogins(v, request), files)
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); isTooLarge {
		return apierr.Invalid("the build context exceeds %d MiB: add what the build does not need to .dockerignore", imagespec.MaxContextBytes>>20)
	}
	if err != nil {
		return fmt.Errorf("builder %s: %w", builder.Description.Hostname, err)
	}
	defer events.Close()
	s.Log.Info("build started", "stack", request.Stack, "images", request.Names, "builder", builder.Description.Hostname, "caller", caller.String())
	s.relay(r.Context(), imagebuild.NewEventWriter(w), events, builder, request)
	return nil
}

func admit(rights access.Rights, request imagespec.BuildRequest) error {
	if err := validate.CheckStackName(request.Stack); err != nil {
		return err
	}
	hasEngine := rights.Has(access.Engine)
	switch setting := request.NeedsEngine(); {
	case !rights.CanDeploy(request.Stack):
		return apierr.Denied("this token may not deploy stack %s", request.Stack)
	case !hasEngine && !rights.Has(access.Build):
		return apierr.Denied("building on the cluster needs the grant build")
	case !hasEngine && setting != "":
		return apierr.Denied("a build with %s needs the grant engine", setting)
	case len(request.Names) == 0:
		return apierr.Invalid("the build has no Names")
	}
	for _, name := range request.Names {
		if _, err := reference.ParseNormalizedNamed(name); err != nil {
			return apierr.Invalid("invalid name %.200q, expected an image name such as shop-web: %v", name, err)
		}
	}
	return nil
}

// checkBases keeps a build from reading the images of other stacks, which the builder's engine may have.
func checkBases(v *state.View, rights access.Rights, request imagespec.BuildRequest, builder *state.Node) error {
	refs, hasUnknown := imagebuild.Sources(request, architectureOf(builder))
	return rbac.CheckBases(v, rights, refs, hasUnknown)
}

// withLogins adds the logins that cover the stack. As for tasks, they take precedence over the client's.
func withLogins(v *state.View, request imagespec.BuildRequest) imagespec.BuildRequest {
	credentials := map[string]registry.AuthConfig{}
	maps.Copy(credentials, request.Credentials)
	for login := range v.RegistryLogins() {
		decoded, err := registry.DecodeAuthConfig(login.Auth)
		if err != nil || !login.Spec.Covers(request.Stack) {
			continue
		}
		maps.DeleteFunc(credentials, func(key string, _ registry.AuthConfig) bool { return imagespec.NormalizeRegistry(key) == login.Key() })
		credentials[imagespec.ServerAddress(login.Key())] = *decoded
	}
	request.Credentials = credentials
	return request
}

// start returns once the builder has received the context.
func (s Server) start(ctx context.Context, builder *state.Node, request imagespec.BuildRequest, files io.Reader) (events io.ReadCloser, _ error) {
	line, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	body := io.MultiReader(bytes.NewReader(append(line, '\n')), files)
	return noderpc.Open(ctx, s.Nodes, noderpc.Request{Method: http.MethodPost, Host: builder.ID, Path: assignment.BuildPath, Stream: body})
}

// relay ends without a last event if the builder or the leader is lost, and the client then tries again.
func (s Server) relay(ctx context.Context, send func(imagespec.BuildEvent), events io.Reader, builder *state.Node, request imagespec.BuildRequest) {
	send(imagespec.BuildEvent{Step: "on node " + builder.Description.Hostname})
	for decoder := json.NewDecoder(events); ; {
		var event imagespec.BuildEvent
		if decoder.Decode(&event) != nil {
			return
		}
		if event.Result != nil {
			if err := s.own(ctx, request, *event.Result); err != nil {
				send(imagespec.BuildEvent{Step: "interrupted: " + err.Error()})
				return
			}
			if err := s.keepCopy(ctx, builder, request, *event.Result); err != nil {
				send(imagespec.BuildEvent{Warning: fmt.Sprintf("only node %s has the image until a task runs elsewhere: %v", builder.Description.Hostname, err)})
			}
		}
		send(event)
	}
}

// own leaves out the names that were pushed: their registry decides who may use them.
func (s Server) own(ctx context.Context, request imagespec.BuildRequest, result imagespec.BuildResult) error {
	var names []string
	for _, name := range request.Names {
		if _, isPushed := request.Push[name]; isPushed {
			continue
		}
		names = append(names, result.Images[name])
		if slices.Contains(request.Tags, name) {
			names = append(names, pin.WithTag(name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return s.Own(ctx, result.ID, request.Stack, names)
}

// keepCopy has a manager fetch the image, so that the deploy and later rollbacks do not depend on the builder.
func (s Server) keepCopy(ctx context.Context, builder *state.Node, request imagespec.BuildRequest, result imagespec.BuildResult) error {
	keeper := chooseKeeper(s.View(), builder.ID, request.Stack)
	unpushed := slices.IndexFunc(request.Names, func(name string) bool {
		_, isPushed := request.Push[name]
		return !isPushed
	})
	if keeper == nil || unpushed < 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	image := assignment.Prepull{Image: result.Images[request.Names[unpushed]], ImageID: result.ID}
	if err := s.Pull(ctx, keeper.ID, image); err != nil {
		return fmt.Errorf("copy it to %s: %w", keeper.Description.Hostname, err)
	}
	return nil
}

func (s Server) reuse(ctx context.Context, w http.ResponseWriter, request imagespec.BuildRequest) error {
	platform, err := s.Find(ctx, request.Reuse)
	if err != nil {
		return err
	}
	result := imagespec.BuildResult{ID: request.Reuse, Platform: platform, Images: map[string]string{}}
	for _, name := range request.Names {
		result.Images[name] = imagespec.BuiltName(name, result.ID)
	}
	imagebuild.NewEventWriter(w)(imagespec.BuildEvent{Result: &result})
	return nil
}
