package imagespec

import (
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/textfile"
)

// BuildPath runs a build on a node of the cluster. The body is a BuildRequest on one line, followed
// by the files of the context as a tar archive. The response has a BuildEvent on each line.
const BuildPath = "/shoal/v1/images/build"

// BuilderLabel has the value true on the nodes that run the builds. Without any, managers do.
const BuilderLabel = "shoal.builder"

// The labels of a service with a built image.
const (
	// InputsLabel is a digest of the Dockerfile, the context and the options.
	InputsLabel = "shoal.build.inputs"
	// BasesLabel lists the base images as NAME:TAG@DIGEST, separated by commas.
	BasesLabel = "shoal.build.bases"
)

// Bases returns the base images in the labels of a service.
func Bases(labels map[string]string) []string {
	return strings.FieldsFunc(labels[BasesLabel], func(r rune) bool { return r == ',' })
}

// BuildVersion rises when the same inputs give another image, so that an earlier one is not reused.
const BuildVersion = 1

// The limits of a build on a node.
const (
	// MaxContextBytes does not apply with the grant engine.
	MaxContextBytes = 256 << 20
	// MaxRequestBytes has room for a Dockerfile, secrets and credentials.
	MaxRequestBytes = 8 << 20
	// BuildTimeout begins when the builds before it have ended.
	BuildTimeout = 30 * time.Minute
)

// BuildOptions are those of a build section, without its files.
type BuildOptions struct {
	// Tags are the names that the image gets on the engine that builds it.
	Tags []string `json:",omitempty"`
	// RemoteContext is a URL that the engine fetches, and RemoteDockerfile a path in that.
	RemoteContext    string `json:",omitempty"`
	RemoteDockerfile string `json:",omitempty"`

	Args       map[string]*string  `json:",omitempty"` // nil: no value
	Target     string              `json:",omitempty"`
	Labels     map[string]string   `json:",omitempty"`
	Network    string              `json:",omitempty"`
	ShmSize    int64               `json:",omitempty"` // bytes
	ExtraHosts []string            `json:",omitempty"`
	Ulimits    []*container.Ulimit `json:",omitempty"`
	CacheFrom  []string            `json:",omitempty"`
	Platform   string              `json:",omitempty"` // OS[/ARCH[/VARIANT]]
	Isolation  string              `json:",omitempty"`
	Pull       bool                `json:",omitempty"` // ask registries for newer base images
	NoCache    bool                `json:",omitempty"`
	// BuildKit forces or rules out BuildKit, except for builds with secrets. nil: use it unless the network or the engine prevents that.
	BuildKit *bool `json:",omitempty"`

	// CurrentBases are those of the image that is replaced. Without Pull, the build uses their digests.
	CurrentBases []string `json:",omitempty"`
	// PullOnly limits Pull to one of the CurrentBases, as NAME:TAG. The others keep their digests.
	PullOnly string `json:",omitempty"`
	// BuiltBases are exempt from Pull, because the same deploy has built them. They have the form NAME:TAG.
	BuiltBases []string `json:",omitempty"`
	// Secrets are by the ID in RUN --mount=type=secret.
	Secrets map[string][]byte `json:",omitempty"`
	// Credentials are for base images, by registry as in Docker's configuration.
	Credentials map[string]registry.AuthConfig `json:",omitempty"`
}

// BuildRequest builds one image for a stack.
type BuildRequest struct {
	Stack string
	// Names are those by which the stack's services refer to the image.
	Names []string
	BuildOptions
	Dockerfile string `json:",omitempty"`
	// Push has an X-Registry-Auth value for each of the Tags that is pushed.
	Push map[string]string `json:",omitempty"`
	// Reuse is the ID of an image from the same inputs. Nothing is built or sent then, and the
	// request fails with 404 unless a node still has that image.
	Reuse string `json:",omitempty"`
	// Foreign are the images that the build must not read. The manager sets them for the builder.
	Foreign []StackImage `json:",omitempty"`
}

// NeedsEngine returns the first setting that gives access to the builder beyond the build itself, or "".
func (r BuildRequest) NeedsEngine() string {
	switch {
	case !slices.Contains([]string{"", "default", "none"}, r.Network):
		return "network"
	case len(r.Tags) > 0 || len(r.Push) > 0:
		return "tags"
	case r.RemoteContext != "":
		return "a remote context"
	case hasOwnFrontend(r):
		return "a syntax directive other than docker/dockerfile"
	}
	return ""
}

// hasOwnFrontend reports whether a program of the author's would plan the build, which could
// then read the cached steps of other stacks.
func hasOwnFrontend(r BuildRequest) bool {
	text := string(textfile.Decode([]byte(r.Dockerfile)))
	if _, isSet := r.Args["BUILDKIT_SYNTAX"]; isSet {
		return true
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		isComment := line == "" || strings.HasPrefix(line, "#") || strings.HasPrefix(line, "//")
		if !isComment {
			return strings.HasPrefix(line, "{") // the directive may also be in a JSON object
		}
		key, value, _ := strings.Cut(strings.TrimLeft(line, "#/"), "=")
		if strings.EqualFold(strings.TrimSpace(key), "syntax") && !officialFrontend.MatchString(strings.TrimSpace(value)) {
			return true
		}
	}
	return false
}

var officialFrontend = lazyregexp.New(`^(docker\.io/)?docker/dockerfile(-upstream)?([:@]\S+)?$`)

// BuildEvent reports on a build. Exactly one field is set, and the last event has Result or Failure.
type BuildEvent struct {
	// Step is a line of progress.
	Step    string        `json:",omitempty"`
	Warning string        `json:",omitempty"`
	Result  *BuildResult  `json:",omitempty"`
	Failure *BuildFailure `json:",omitempty"`
}

// BuildResult is a built image.
type BuildResult struct {
	ID       string
	Platform swarm.Platform
	// Images has the reference that services run, for each of the request's Names. That of a pushed image has its digest.
	Images map[string]string
	// Bases are the base images from registries, as NAME:TAG@DIGEST.
	Bases []string `json:",omitempty"`
	// Version is the BuildVersion of the node that has built the image.
	Version int `json:",omitempty"`
}

// BuiltName returns the reference of a built image that is not pushed. Like that of an upload, it cannot replace another image.
func BuiltName(name, id string) string {
	if named, err := reference.ParseNormalizedNamed(name); err == nil {
		name = reference.FamiliarName(named)
	}
	return name + ":" + stackspec.UploadTag(id)
}

// BuildFailure is the error of a build that has run, so that the same inputs would probably fail again.
type BuildFailure struct {
	Message string
	// Output has the last lines of the build.
	Output []string `json:",omitempty"`
}

func (f *BuildFailure) Error() string {
	if len(f.Output) == 0 {
		return f.Message
	}
	return f.Message + "\nThe last lines of the build:\n  " + strings.Join(f.Output, "\n  ")
}
