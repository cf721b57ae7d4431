package imagebuild

import (
	"bytes"
	"context"
	"io"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/docker/docker/api/types/build"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
)

var (
	commentLine      = regexp.MustCompile(`(?m)^[ \t]*#.*\n?`)
	lineContinuation = regexp.MustCompile(`\\[ \t]*\r?\n`)
	buildKitSyntax   = regexp.MustCompile(`(?im)^\s*(ONBUILD\s+)?(` +
		`RUN\s+--` +
		`|(COPY|ADD)(\s+--\S+)*\s+--(chmod|link|parents|exclude|checksum|keep-git-dir|unpack)` +
		`|(RUN|COPY|ADD)(\s.*)?\s\d*<<-?["']?[a-z_]` +
		`|(ARG|FROM)\s.*\b(TARGET|BUILD)(PLATFORM|OS|ARCH|VARIANT)\b)`)
)

// needsBuildKit reports whether the classic builder would reject or misread a Dockerfile.
// Others stay with it: it supports named networks, and needs no registry for a syntax directive.
func needsBuildKit(dockerfile []byte) bool {
	text := commentLine.ReplaceAll(dockerfile, nil)
	text = lineContinuation.ReplaceAll(text, nil)
	return buildKitSyntax.Match(text)
}

// prefersBuildKit reports whether a build sets a platform, with which the classic builder fails on the
// containerd image store. Only the classic builder supports named networks.
func prefersBuildKit(o imagespec.BuildOptions) bool {
	return o.Platform != "" && slices.Contains([]string{"", "default", "host", "none"}, o.Network)
}

// sessionError means that the engine has accepted no BuildKit session, so the build has not begun.
type sessionError struct{ error }

func (e sessionError) Unwrap() error { return e.error }

func (j *job) usesBuildKit() bool {
	if len(j.options.Secrets) > 0 {
		return true
	}
	if j.options.BuildKit != nil {
		return *j.options.BuildKit
	}
	return needsBuildKit(j.dockerfile)
}

// runBuildKit starts a session, through which the engine fetches the files, the secrets and the credentials.
func (j *job) runBuildKit(ctx context.Context) error {
	options := j.engineOptions()
	session := &Session{SharedKey: digest.FromString(options.RemoteContext).Encoded(), Secrets: j.options.Secrets, Credentials: j.options.Credentials}
	if j.files != nil {
		files, err := j.files.Files()
		if err != nil {
			return err
		}
		options.RemoteContext = "client-session"
		options.Dockerfile = "Dockerfile"
		session.SharedKey = digest.FromString(j.files.key()).Encoded()
		session.Dirs = map[string]Dir{"context": files, "dockerfile": {{
			Name: options.Dockerfile, Mode: 0o644, Size: int64(len(j.dockerfile)), ModTime: time.Now().UnixNano(),
			Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(j.dockerfile)), nil },
		}}}
	}
	id, stop, err := session.Start(ctx, j.Client)
	if err != nil {
		return sessionError{err}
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
