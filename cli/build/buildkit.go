package build

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"time"

	"github.com/docker/docker/api/types/build"
	"github.com/opencontainers/go-digest"

	"shoal/cli/build/buildkit"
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
func prefersBuildKit(i Image) bool {
	return i.Platform != "" && slices.Contains([]string{"", "default", "host", "none"}, i.Network)
}

// sessionError means that the engine has accepted no BuildKit session, so the build has not begun.
type sessionError struct{ error }

func (e sessionError) Unwrap() error { return e.error }

// usesBuildKit selects the builder. dockerfile is nil for a remote context.
func (b Builder) usesBuildKit(i Image, dockerfile []byte) bool {
	if len(i.Secrets) > 0 {
		return true
	}
	if b.BuildKit != nil {
		return *b.BuildKit
	}
	return needsBuildKit(dockerfile)
}

// sendWithSession builds with BuildKit, which fetches dirs and secrets through a session.
func (b Builder) sendWithSession(ctx context.Context, i Image, dirs map[string]buildkit.Dir, options build.ImageBuildOptions) (string, error) {
	session := &buildkit.Session{SharedKey: digest.FromString(i.Context).Encoded(), Dirs: dirs, Secrets: i.Secrets, Credentials: b.Credentials}
	id, stop, err := session.Start(ctx, b.Client)
	if err != nil {
		return "", sessionError{err}
	}
	defer stop()
	options.Version, options.SessionID, options.AuthConfigs = build.BuilderBuildKit, id, nil
	return b.send(ctx, i.Service, nil, options)
}

func (b Builder) buildWithBuildKit(ctx context.Context, i Image, s source, dockerfile []byte, options build.ImageBuildOptions) (string, error) {
	s.dockerfile = "" // it is sent separately, so .dockerignore applies to it
	files, err := s.list()
	if err != nil {
		return "", err
	}
	options.RemoteContext, options.Dockerfile = "client-session", "Dockerfile"
	return b.sendWithSession(ctx, i, map[string]buildkit.Dir{"context": files, "dockerfile": {{
		Name: options.Dockerfile, Mode: 0o644, Size: int64(len(dockerfile)), ModTime: time.Now().UnixNano(),
		Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(dockerfile)), nil },
	}}}, options)
}

func (s *source) readDockerfile() ([]byte, error) {
	if s.text != nil {
		return s.text, nil
	}
	return os.ReadFile(filepath.Join(s.dir, s.dockerfile))
}

// list returns the files of the context that are not ignored, with their parents.
func (s *source) list() (files buildkit.Dir, err error) {
	listed := map[string]bool{".": true}
	var add func(name string) error
	add = func(name string) error {
		if listed[name] {
			return nil
		}
		listed[name] = true
		if err := add(path.Dir(name)); err != nil { // an ignored directory may contain exceptions
			return err
		}
		f, err := describe(filepath.Join(s.dir, name), name)
		if err == nil && f.Mode.Type()&^(fs.ModeDir|fs.ModeSymlink) == 0 {
			files = append(files, f)
		}
		return err
	}
	err = s.walk(func(_, name string, _ fs.DirEntry) error { return add(name) })
	return files, err
}

func describe(file, name string) (buildkit.File, error) {
	info, err := os.Lstat(file)
	if err != nil {
		return buildkit.File{}, err
	}
	f := buildkit.File{Name: name, Mode: info.Mode(), ModTime: info.ModTime().UnixNano(), Open: func() (io.ReadCloser, error) { return os.Open(file) }}
	if runtime.GOOS == "windows" { // as in AddFile
		f.Mode = f.Mode&^0o022 | 0o111
	}
	if !info.IsDir() {
		f.Size = info.Size()
	}
	if f.Mode&fs.ModeSymlink != 0 {
		f.Link, err = os.Readlink(file)
	}
	f.Link = filepath.ToSlash(f.Link)
	return f, err
}
