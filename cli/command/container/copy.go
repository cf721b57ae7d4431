package container

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/project"
)

// CopyCommand returns `shoal cp`.
func CopyCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "cp", Operands: "TASK|CONTAINER:PATH PATH|-", Short: "Copy files between a task and the local filesystem",
		Long: "To copy into a task: shoal cp PATH|- TASK|CONTAINER:PATH. \"-\" is a tar archive on standard input or output.\n" +
			"If the destination is a directory, the source is copied into it; PATH/. copies the contents of PATH.\n" +
			targetHelp,
		Flags: &command.Flags{}, Min: 2, Max: 2, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			from, source, out := inContainer(args[0])
			to, target, in := inContainer(args[1])
			if in == out {
				return errors.New("exactly one of source and destination must be a container path (TASK:PATH)")
			}
			ref, err := project.Expand(ctx, s, api, from+to)
			if err == nil {
				ref, err = resolveTarget(ctx, api, ref)
			}
			if err != nil {
				return err
			}
			if out {
				return copyOut(ctx, s, api, ref, source, target)
			}
			return copyIn(ctx, s, api, source, ref, target)
		}),
	}
}

// inContainer splits "web.1:/etc". A path that begins with / or . is here.
func inContainer(arg string) (ref, file string, ok bool) {
	if filepath.IsAbs(arg) || strings.HasPrefix(arg, "/") || strings.HasPrefix(arg, ".") {
		return "", arg, false
	}
	ref, file, ok = strings.Cut(arg, ":")
	if !ok {
		return "", arg, false
	}
	return ref, file, true
}

// contents reports whether a path stands for what is in it.
func contents(file string) bool {
	return file == "." || strings.HasSuffix(filepath.ToSlash(file), "/.")
}

// namesDirectory reports whether the spelling of a path requires a directory.
func namesDirectory(file string) bool {
	return contents(file) || strings.HasSuffix(filepath.ToSlash(file), "/")
}

// statTarget follows a link in a container, which the engine has resolved, and returns the path that it has described.
func statTarget(ctx context.Context, api *client.Client, ref, target string) (string, container.PathStat, error) {
	stat, err := api.ContainerStatPath(ctx, ref, target)
	if err != nil || stat.Mode&os.ModeSymlink == 0 {
		return target, stat, err
	}
	target = stat.LinkTarget
	stat, err = api.ContainerStatPath(ctx, ref, target)
	return target, stat, err
}

func copyOut(ctx context.Context, s *command.Shell, api *client.Client, ref, source, target string) error {
	archive, stat, err := api.CopyFromContainer(ctx, ref, source)
	if err != nil {
		return err
	}
	defer archive.Close()
	if target == "-" {
		if s.Terminal().OutIs {
			return errors.New("refusing to write an archive to a terminal: redirect standard output")
		}
		_, err := io.Copy(s.Out, archive)
		return err
	}
	if resolved, err := filepath.EvalSymlinks(target); err == nil { // write through a link, instead of replacing it
		target = resolved
	}
	info, err := os.Stat(target)
	there := err == nil && info.IsDir()
	switch {
	case err != nil && !os.IsNotExist(err):
		return err
	case err == nil && !there && stat.Mode.IsDir():
		return fmt.Errorf("cannot copy directory %s of %s: %s is a file", source, ref, target)
	case err != nil && namesDirectory(target) && !stat.Mode.IsDir():
		return fmt.Errorf("directory %s does not exist", target)
	}
	dir, name := target, stat.Name
	switch {
	case contents(source), stat.Name == "/":
		name = "."
		if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // as mkdir
			return err
		}
	case !there:
		dir, name = filepath.Split(filepath.Clean(target))
	}
	if dir == "" {
		dir = "."
	}
	return unpack(archive, stat.Name, dir, name)
}

func copyIn(ctx context.Context, s *command.Shell, api *client.Client, source, ref, target string) error {
	if target == "" {
		return fmt.Errorf("missing path for %s: use TASK:PATH", ref)
	}
	if source == "-" {
		return api.CopyToContainer(ctx, ref, target, s.In, container.CopyToContainerOptions{})
	}
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	absolute, err := filepath.Abs(source) // ".." is no name
	if err != nil {
		return err
	}
	target, stat, err := statTarget(ctx, api, ref, target)
	dir, name := path.Split(path.Clean(target))
	switch {
	case err == nil && stat.Mode.IsDir():
		dir, name = target, filepath.Base(absolute)
		if contents(source) {
			name = "."
		}
	case err == nil && info.IsDir():
		return fmt.Errorf("cannot copy directory %s: %s of %s is a file", source, target, ref)
	case err != nil && !errdefs.IsNotFound(err):
		return err
	case err != nil && namesDirectory(target) && !info.IsDir():
		if _, err := api.ContainerInspect(ctx, ref); err != nil {
			return err // it is the container that is missing
		}
		return fmt.Errorf("directory %s of %s does not exist", target, ref)
	}
	if dir == "" {
		dir = "/"
	}
	archive, packed := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		packed.CloseWithError(pack(packed, absolute, name))
	}()
	err = api.CopyToContainer(ctx, ref, dir, archive, container.CopyToContainerOptions{})
	archive.Close()
	<-done
	return err
}
