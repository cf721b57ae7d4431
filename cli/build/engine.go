package build

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/pkg/jsonmessage"
	"github.com/opencontainers/go-digest"

	"shoal/cli/build/buildkit"
)

// lastLines is how much of what a build said stands beside its error. 20: a
// compiler's complaint, or the end of a stack.
const lastLines = 20

// build has the engine build an image and returns its id.
func (b Builder) build(ctx context.Context, i Image) (string, error) {
	if b.BuildKit == nil && prefersBuildKit(i) {
		forced := b
		forced.BuildKit = new(true)
		id, err := forced.attempt(ctx, i)
		if _, lacksBuildKit := errors.AsType[sessionError](err); !lacksBuildKit {
			return id, err
		}
	}
	return b.attempt(ctx, i)
}

func (b Builder) attempt(ctx context.Context, i Image) (id string, err error) {
	options := build.ImageBuildOptions{
		Tags: append([]string{i.Name}, i.Tags...), BuildArgs: i.Args, Target: i.Target, Labels: i.Labels, NetworkMode: i.Network,
		ShmSize: i.ShmSize, ExtraHosts: i.ExtraHosts, Ulimits: i.Ulimits, CacheFrom: i.CacheFrom, Platform: i.Platform,
		Isolation: container.Isolation(i.Isolation), PullParent: i.Pull, NoCache: i.NoCache, Remove: true, ForceRemove: true,
		AuthConfigs: b.Credentials, Version: build.BuilderV1,
	}
	if isRemote(i.Context) {
		if i.Inline != "" {
			return "", fmt.Errorf("dockerfile_inline requires a local build context, but %s is remote", i.Context)
		}
		options.RemoteContext, options.Dockerfile = i.Context, i.Dockerfile
		if b.usesBuildKit(i, nil) {
			return b.sendWithSession(ctx, i, nil, options)
		}
		return b.send(ctx, i.Service, nil, options)
	}
	s, err := open(i)
	if err != nil {
		return "", err
	}
	dockerfile, err := s.readDockerfile()
	if err != nil {
		return "", fmt.Errorf("dockerfile: %w", err)
	}
	if b.usesBuildKit(i, dockerfile) {
		return b.buildWithBuildKit(ctx, i, *s, dockerfile, options)
	}
	options.Dockerfile = s.dockerfile
	in, out := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := s.pack(out)
		_ = out.CloseWithError(err) // never fails; nil is the end
		packed <- err
	}()
	id, err = b.send(ctx, i.Service, in, options)
	_ = in.Close() // never fails
	if broken := <-packed; broken != nil && !errors.Is(broken, io.ErrClosedPipe) {
		return "", fmt.Errorf("send the context: %w", broken)
	}
	return id, err
}

func (b Builder) send(ctx context.Context, service string, archive io.Reader, options build.ImageBuildOptions) (id string, err error) {
	response, err := b.Client.ImageBuild(ctx, archive, options)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var said []string // the last lines
	var progress buildkit.Progress
	err = read(response.Body, func(m jsonmessage.JSONMessage) {
		if m.Aux != nil {
			var result build.Result
			if json.Unmarshal(*m.Aux, &result) == nil && result.ID != "" {
				id = result.ID
			}
		}
		steps, output := progress.Read(m)
		said = slices.Concat(said, steps, lines(output+m.Stream))
		said = said[max(0, len(said)-lastLines):]
		classicSteps := slices.DeleteFunc(lines(m.Stream), func(line string) bool { return !strings.HasPrefix(line, "Step ") })
		for _, step := range append(steps, classicSteps...) {
			fmt.Fprintf(b.Progress, "%s: %s\n", service, step)
		}
	})
	switch {
	case err != nil && len(said) > 0:
		return "", fmt.Errorf("%w\nThe last lines of the build:\n  %s", err, strings.Join(said, "\n  "))
	case err != nil:
		return "", err
	case id == "":
		return "", errors.New("the engine did not report the ID of the built image")
	}
	return id, nil
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}

// push sends an image to its registry and returns its name with the digest.
func (b Builder) push(ctx context.Context, service, name string) (string, error) {
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return "", err
	}
	auth, err := b.PushAuth(name)
	if err != nil {
		return "", err
	}
	fmt.Fprintf(b.Progress, "%s: pushing %s\n", service, name)
	body, err := b.Client.ImagePush(ctx, name, image.PushOptions{RegistryAuth: cmp.Or(auth, "e30=")}) // {}: nobody
	if err != nil {
		return "", err
	}
	defer body.Close()
	var pushed types.PushResult
	if err := read(body, func(m jsonmessage.JSONMessage) {
		if m.Aux != nil {
			_ = json.Unmarshal(*m.Aux, &pushed) // without a digest, it is an error below
		}
		// The containerd image store reports the digest only as "TAG: digest: DIGEST size: N".
		if _, rest, ok := strings.Cut(m.Status, ": digest: "); ok {
			pushed.Digest, _, _ = strings.Cut(rest, " ")
		}
	}); err != nil {
		return "", err
	}
	pinned, err := reference.WithDigest(reference.TagNameOnly(named), digest.Digest(pushed.Digest))
	if err != nil {
		return "", fmt.Errorf("the engine did not report the image digest: %w", err)
	}
	return reference.FamiliarString(pinned), nil
}

// read passes on what an engine says of a long call. An error that comes in it
// is the call's.
func read(body io.Reader, each func(jsonmessage.JSONMessage)) error {
	decoder := json.NewDecoder(body)
	for {
		var m jsonmessage.JSONMessage
		if err := decoder.Decode(&m); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("the engine's response was interrupted: %w", err)
		}
		if m.Error != nil {
			return errors.New(m.Error.Message)
		}
		each(m)
	}
}
