package imagebuild

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/docker/docker/api/types/build"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
)

// runBuildKit builds again if BuildKit could not find a base image, but the engine can.
func (j *job) runBuildKit(ctx context.Context) error {
	options := j.engineOptions()
	err := j.runSession(ctx, options)
	failure, hasFailed := errors.AsType[*imagespec.BuildFailure](err)
	if !hasFailed || !j.progress.hasFailedLookup {
		return err
	}
	if err := j.pullBases(ctx); err != nil {
		return &imagespec.BuildFailure{Message: err.Error(), Output: []string{failure.Message}}
	}
	options.PullParent = false
	return j.runSession(ctx, options)
}

// runSession builds with a session, through which the engine fetches the files, the secrets and the credentials.
func (j *job) runSession(ctx context.Context, options build.ImageBuildOptions) error {
	session := &Session{SharedKey: digest.FromString(options.RemoteContext).Encoded(), Secrets: j.options.Secrets, Credentials: j.options.Credentials}
	if j.files != nil {
		files, err := j.files.Files()
		if err != nil {
			return err
		}
		dockerfile, _, err := j.files.Dockerfile()
		if err != nil {
			return err
		}
		options.RemoteContext = "client-session"
		options.Dockerfile = "Dockerfile"
		session.SharedKey = digest.FromString(j.files.key()).Encoded()
		session.Dirs = map[string]Dir{"context": files, "dockerfile": {{
			Name: options.Dockerfile, Mode: 0o644, Size: int64(len(dockerfile)), ModTime: time.Now().UnixNano(),
			Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(dockerfile)), nil },
		}}}
	}
	id, stop, err := session.Start(ctx, j.Client)
	if err != nil {
		return err
	}
	defer stop()
	options.Version = build.BuilderBuildKit
	options.SessionID = id
	if j.Stack != "" {
		options = separate(options, j.Stack)
	}
	return j.send(ctx, nil, options)
}

// separate gives a stack a cache of its own. The key of a cached step lacks the values of its secrets, so another stack
// with the same Dockerfile would get what the step has made from them. The key does have the names of extra hosts.
func separate(options build.ImageBuildOptions, stack string) build.ImageBuildOptions {
	name := digest.FromString(stack).Encoded()[:32]
	options.ExtraHosts = append(slices.Clone(options.ExtraHosts), name+".shoal.invalid:127.0.0.1")
	args := map[string]*string{}
	maps.Copy(args, options.BuildArgs)
	args["BUILDKIT_CACHE_MOUNT_NS"] = &name
	options.BuildArgs = args
	return options
}
