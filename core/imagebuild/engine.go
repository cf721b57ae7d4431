// Package imagebuild runs one build on a Docker Engine, with BuildKit or else the classic builder.
// Clients use it with a directory, and nodes with the archive that a client has sent.
package imagebuild

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/jsonmessage"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
	"shoal/internal/docker/enginerr"
)

// Context is the files of a build.
type Context interface {
	// Dockerfile returns its text, and its name in the archive of pack.
	Dockerfile() (text []byte, name string, _ error)
	// Files returns those that are not ignored, with their parents.
	Files() (Dir, error)
	// pack writes the archive for the classic builder.
	pack(io.Writer) error
	// withDockerfile returns the same files with another Dockerfile.
	withDockerfile(text []byte) Context
	// key is the same for later versions of the context, of which BuildKit then requests only the changes.
	key() string
}

// Limits restrict the classic builder. The Engine API passes none to BuildKit.
type Limits struct {
	MemoryBytes, MemorySwapBytes, CPUShares int64
}

// Engine builds on one Docker Engine.
type Engine struct {
	Client *client.Client
	Limits Limits
	// Stack, if it is set, keeps BuildKit from sharing cached steps and cache mounts with the builds of other stacks.
	Stack string
	// Foreign are the images of other stacks. A build is stopped when it asks for one.
	Foreign []imagespec.StackImage
	// Step is called with each step of the Dockerfile that begins.
	Step func(string)
}

// Built is an image on the engine.
type Built struct {
	ID       string
	Platform swarm.Platform
	Layers   []string
	Bases    []string // as in imagespec.BuildResult
}

// Build builds an image. files is nil for a remote context. A build that has begun fails with *imagespec.BuildFailure.
func (e Engine) Build(ctx context.Context, options imagespec.BuildOptions, files Context) (Built, error) {
	j := &job{Engine: e, options: options, files: files, choices: map[string]choice{}}
	if err := j.prepare(ctx); err != nil {
		return Built{}, err
	}
	if err := j.run(ctx); err != nil {
		return Built{}, err
	}
	found, err := e.Client.ImageInspect(ctx, j.id)
	if err != nil {
		return Built{}, err
	}
	bases := j.pinnedBases(ctx)
	if err := j.checkBases(bases); err != nil {
		return Built{}, err
	}
	platform := swarm.Platform{OS: found.Os, Architecture: found.Architecture}
	return Built{ID: found.ID, Platform: platform, Layers: found.RootFS.Layers, Bases: bases}, nil
}

// job is one build.
type job struct {
	Engine
	options    imagespec.BuildOptions
	files      Context
	dockerfile []byte            // as the user has written it; that of files has the digests of choices
	choices    map[string]choice // by NAME:TAG
	// written has the tags that the Dockerfile names, with the digests that it was given. namesAllBases means that it has no others.
	written       map[string]digest.Digest
	namesAllBases bool

	id       string
	bases    baseReader
	progress Progress
}

func (j *job) prepare(ctx context.Context) (err error) {
	if j.files != nil {
		if j.dockerfile, _, err = j.files.Dockerfile(); err != nil {
			return err
		}
	}
	if j.options.Pull && j.options.PullOnly == "" {
		j.options.CurrentBases = nil
	}
	isPulled := func(base string) bool { return strings.HasPrefix(base, j.options.PullOnly+"@") }
	j.options.CurrentBases = slices.DeleteFunc(slices.Clone(j.options.CurrentBases), isPulled)
	if j.options.Pull && len(j.options.BuiltBases) > 0 {
		if err := j.pullOtherBases(ctx); err != nil {
			return err
		}
	}
	if j.options.Pull && j.options.PullOnly == "" {
		return nil
	}
	return j.pinBases(ctx)
}

// run builds with BuildKit, as Docker does. The classic builder gives some Dockerfiles another meaning, so it
// runs only if the user asks for it or BuildKit cannot.
func (j *job) run(ctx context.Context) error {
	choice := j.options.BuildKit
	requiresBuildKit := len(j.options.Secrets) > 0 || choice != nil && *choice
	hasNamedNetwork := !slices.Contains([]string{"", "default", "host", "none"}, j.options.Network)
	switch {
	case requiresBuildKit:
		return j.runBuildKit(ctx)
	case choice != nil:
		return j.runClassic(ctx)
	case hasNamedNetwork:
		j.Step("using the classic builder, because BuildKit cannot join the network " + j.options.Network)
		return j.runClassic(ctx)
	}
	err := j.runBuildKit(ctx)
	if !errors.Is(err, errSessionRefused) {
		return err
	}
	j.Step("using the classic builder, because " + err.Error())
	return j.runClassic(ctx)
}

func (j *job) engineOptions() build.ImageBuildOptions {
	o := j.options
	return build.ImageBuildOptions{
		Tags: o.Tags, BuildArgs: o.Args, Target: o.Target, Labels: o.Labels, NetworkMode: o.Network,
		ShmSize: o.ShmSize, ExtraHosts: o.ExtraHosts, Ulimits: o.Ulimits, CacheFrom: o.CacheFrom, Platform: o.Platform,
		Isolation: container.Isolation(o.Isolation), PullParent: o.Pull, NoCache: o.NoCache, Remove: true, ForceRemove: true,
		RemoteContext: o.RemoteContext, Dockerfile: o.RemoteDockerfile,
	}
}

func (j *job) runClassic(ctx context.Context) error {
	options := j.engineOptions()
	options.Version = build.BuilderV1
	options.AuthConfigs = j.options.Credentials
	options.Memory = j.Limits.MemoryBytes
	options.MemorySwap = j.Limits.MemorySwapBytes
	options.CPUShares = j.Limits.CPUShares
	if j.files == nil {
		return j.send(ctx, nil, options)
	}
	var err error
	if _, options.Dockerfile, err = j.files.Dockerfile(); err != nil {
		return err
	}
	return Stream(j.files.pack, func(archive io.Reader) error { return j.send(ctx, archive, options) })
}

// Stream has send read the context that write writes. An error of write takes precedence, because it causes the other.
func Stream(write func(io.Writer) error, send func(io.Reader) error) error {
	in, out := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := write(out)
		_ = out.CloseWithError(err) // never fails; nil is the end
		written <- err
	}()
	err := send(in)
	_ = in.Close() // never fails
	if broken := <-written; broken != nil && !errors.Is(broken, io.ErrClosedPipe) {
		return fmt.Errorf("send the context: %w", broken)
	}
	return err
}

// lastLines is how much of a build's output is in its error: a compiler's complaint, or the end of a stack.
const lastLines = 20

// stepError is an error that the engine reports within a response.
type stepError struct{ error }

func (j *job) send(ctx context.Context, archive io.Reader, options build.ImageBuildOptions) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	response, err := j.Client.ImageBuild(ctx, archive, options)
	if errdefs.IsInvalidArgument(err) { // the classic builder parses the Dockerfile before it responds
		return &imagespec.BuildFailure{Message: err.Error()}
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var said []string
	j.progress = Progress{}
	guard := foreignGuard{foreign: j.Foreign, stop: stop}
	err = Read(response.Body, func(m jsonmessage.JSONMessage) {
		var result build.Result
		if m.Aux != nil && json.Unmarshal(*m.Aux, &result) == nil && result.ID != "" {
			j.id = result.ID
		}
		steps, output := j.progress.Read(m)
		guard.read(j.progress.lookups, m.Stream)
		j.bases.readStatus(m)
		j.bases.read(steps, lines(m.Stream))
		said = slices.Concat(said, steps, lines(j.redact(output+m.Stream)))
		said = said[max(0, len(said)-lastLines):]
		classicSteps := slices.DeleteFunc(lines(m.Stream), func(line string) bool { return !strings.HasPrefix(line, "Step ") })
		for _, step := range append(steps, classicSteps...) {
			j.Step(step)
		}
	})
	if guard.refusal != nil {
		return guard.refusal
	}
	if _, hasFailed := errors.AsType[stepError](err); hasFailed {
		return &imagespec.BuildFailure{Message: err.Error(), Output: said}
	}
	if err == nil && j.id == "" {
		return errors.New("the engine did not report the ID of the built image")
	}
	return err
}

// redact keeps a step that prints a secret from putting it into problems and notifications.
func (j *job) redact(output string) string {
	const minBytes = 4 // shorter lines of a secret, such as braces, would match everywhere
	for _, secret := range j.options.Secrets {
		for _, line := range lines(string(secret)) {
			if line = strings.TrimSpace(line); len(line) >= minBytes {
				output = strings.ReplaceAll(output, line, "[redacted]")
			}
		}
	}
	return output
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}

// Push sends an image to its registry and returns its name with the digest.
func (e Engine) Push(ctx context.Context, name, auth string) (string, error) {
	pinned, err := e.push(ctx, name, auth)
	if err != nil && enginerr.RegistryDenied.Matches(err.Error()) {
		err = fmt.Errorf("%w; a push uses your own credentials, so run 'docker login %s'", err, imagespec.RegistryOf(name))
	}
	if err != nil {
		return "", fmt.Errorf("push %s: %w; to deploy without a registry, remove the registry from the image's name", name, err)
	}
	return pinned, nil
}

func (e Engine) push(ctx context.Context, name, auth string) (string, error) {
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return "", err
	}
	e.Step("pushing " + name)
	body, err := e.Client.ImagePush(ctx, name, image.PushOptions{RegistryAuth: cmp.Or(auth, "e30=")}) // {}: nobody
	if err != nil {
		return "", err
	}
	defer body.Close()
	var pushed types.PushResult
	if err := Read(body, func(m jsonmessage.JSONMessage) {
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

// Read passes on the messages of a long call of an engine. An error among them is the call's.
func Read(body io.Reader, each func(jsonmessage.JSONMessage)) error {
	decoder := json.NewDecoder(body)
	for {
		var m jsonmessage.JSONMessage
		if err := decoder.Decode(&m); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("the engine's response was interrupted: %w", err)
		}
		if m.Error != nil {
			return stepError{errors.New(m.Error.Message)}
		}
		each(m)
	}
}
