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
			ref, err := resolveTarget(ctx, api, from+to)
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
	info, err := os.Stat(target)
	there := err == nil && info.IsDir()
	switch {
	case err != nil && !os.IsNotExist(err):
		return err
	case err == nil && !there && stat.Mode.IsDir():
		return fmt.Errorf("cannot copy directory %s of %s: %s is a file", source, ref, target)
	case err != nil && strings.HasSuffix(target, "/") && !stat.Mode.IsDir():
		return fmt.Errorf("directory %s does not exist", target)
	}
	dir, name := target, stat.Name
	switch {
	case contents(source):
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
	return unpack(archive, dir, name)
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
	dir, name := path.Split(path.Clean(target))
	stat, err := api.ContainerStatPath(ctx, ref, target)
	switch {
	case err == nil && stat.Mode.IsDir():
		dir, name = target, filepath.Base(filepath.Clean(source))
		if contents(source) {
			name = "."
		}
	case err == nil && info.IsDir():
		return fmt.Errorf("cannot copy directory %s: %s of %s is a file", source, target, ref)
	case err != nil && !errdefs.IsNotFound(err):
		return err
	case err != nil && strings.HasSuffix(target, "/") && !info.IsDir():
		return fmt.Errorf("directory %s of %s does not exist", target, ref)
	}
	if dir == "" {
		dir = "/"
	}
	archive, packed := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		packed.CloseWithError(pack(packed, filepath.Clean(source), name))
	}()
	err = api.CopyToContainer(ctx, ref, dir, archive, container.CopyToContainerOptions{})
	archive.Close()
	<-done
	return err
}
