package build

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/core/imagebuild"
	"shoal/internal/backoff"
)

// Cluster runs builds on the nodes that its managers choose.
type Cluster struct {
	API   *client.Client
	Stack string
	// HasEngine means that the caller has the grant engine, with which images also get their tags and are pushed.
	HasEngine bool
	Warn      func(string)
}

const (
	// A build is sent again when its builder or the manager is lost. The pauses outlast the time until a node counts as down.
	maxAttempts = 4
	retryPause  = 4 * time.Second
)

// clusterBuild is a request with its context.
type clusterBuild struct {
	request imagespec.BuildRequest
	files   imagebuild.Dir
	inputs  string // empty for a remote context
}

// buildInCluster is buildGroup for a Builder with a Cluster.
func (b Builder) buildInCluster(ctx context.Context, group []Image, done map[string]built) error {
	service := group[0].Service
	build, err := b.prepare(group)
	if err != nil {
		return err
	}
	names := strings.Join(build.request.Names, ", ")
	if b.Cluster.reuse(ctx, build, done) {
		fmt.Fprintf(b.Progress, "%s: image %s is up to date\n", service, names)
		return nil
	}
	fmt.Fprintf(b.Progress, "%s: building image %s\n", service, names)
	result, err := b.Cluster.send(ctx, build, b.engine(service).Step)
	if err != nil {
		return err
	}
	if result.Version != imagespec.BuildVersion { // the node has another release, so its image must not be reused
		build.inputs = ""
	}
	for name, ref := range result.Images {
		image := built{ref: ref, id: result.ID, platform: result.Platform, inputs: build.inputs, bases: strings.Join(result.Bases, ",")}
		if _, isPushed := build.request.Push[name]; isPushed {
			image.id = ""
		}
		done[name] = image
	}
	return nil
}

func (b Builder) prepare(group []Image) (build clusterBuild, err error) {
	request := imagespec.BuildRequest{Stack: b.Cluster.Stack, Names: namesOf(group), BuildOptions: b.optionsOf(group)}
	hasOnlyNames := len(request.Tags) == len(request.Names)
	if b.Cluster.HasEngine {
		request.Push, err = b.pushesOf(request.Tags)
	} else if hasOnlyNames {
		request.Tags = nil
	}
	build.request = request
	files, errOpen := group[0].open()
	if err := errors.Join(err, errOpen); err != nil || files == nil {
		return build, err
	}
	dockerfile, _, err := files.Dockerfile()
	if err != nil {
		return build, err
	}
	build.request.Dockerfile = string(dockerfile)
	if build.files, err = files.Files(); err != nil {
		return build, err
	}
	if err := imagebuild.CheckSize(build.files); err != nil && !b.Cluster.HasEngine {
		return build, err
	}
	build.inputs, err = imagebuild.Digest(request.BuildOptions, dockerfile, build.files)
	return build, err
}

// reuse adds the image of a running service to done, if it has the same inputs and a node still has it.
// It does not for a caller with an engine, who may have replaced a base image or a tag there.
func (c *Cluster) reuse(ctx context.Context, build clusterBuild, done map[string]built) bool {
	request := build.request
	if c.HasEngine || request.Pull || request.NoCache || build.inputs == "" {
		return false
	}
	labels := filters.NewArgs(filters.Arg("label", stackspec.Label+"="+c.Stack), filters.Arg("label", imagespec.InputsLabel+"="+build.inputs))
	services, _ := c.API.ServiceList(ctx, swarm.ServiceListOptions{Filters: labels}) // the build reports an outage
	for _, listed := range services {
		s, _, err := c.API.InspectService(ctx, listed.ID, swarm.ServiceInspectOptions{})
		if err != nil || s.Spec.Run == nil || s.Spec.Run.ImageID == "" {
			continue
		}
		offer := imagespec.BuildRequest{Stack: c.Stack, Names: request.Names, Reuse: s.Spec.Run.ImageID}
		result, err := c.API.BuildImage(ctx, offer, nil, func(imagespec.BuildEvent) {})
		if err != nil {
			continue
		}
		for name, ref := range result.Images {
			done[name] = built{ref: ref, id: result.ID, platform: result.Platform, inputs: build.inputs, bases: s.Spec.Labels[imagespec.BasesLabel]}
		}
		return true
	}
	return false
}

func (c *Cluster) send(ctx context.Context, build clusterBuild, step func(string)) (result imagespec.BuildResult, _ error) {
	report := func(event imagespec.BuildEvent) {
		if event.Warning != "" {
			c.Warn(event.Warning)
		} else {
			step(event.Step)
		}
	}
	write := func(w io.Writer) error { return imagebuild.WriteFiles(w, build.files) }
	for attempt := 1; ; attempt++ {
		err := imagebuild.Stream(write, func(archive io.Reader) (err error) {
			result, err = c.API.BuildImage(ctx, build.request, archive, report)
			return err
		})
		switch {
		case !client.IsOutage(err):
			return result, err
		case attempt == maxAttempts:
			// Not wrapped: a Git source would repeat an outage without reporting it.
			return result, fmt.Errorf("no builder has finished it in %d attempts: %s", maxAttempts, err.Error())
		}
		step("trying again: " + err.Error())
		if err := backoff.Pause(ctx, retryPause); err != nil {
			return result, err
		}
	}
}
