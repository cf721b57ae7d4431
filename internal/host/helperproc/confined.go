package helperproc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// The limits of a confined helper. That of the CPU also ends one whose daemon has been killed.
const (
	maxOutputBytes = 32 << 20
	maxCPUSeconds  = 30
)

// RunConfined runs this program under another name until it exits or ctx ends, and returns its standard output. Its
// arguments are command and an empty directory, which it must pass to [Confine] before it reads its input.
// Its standard error is discarded, because it can quote the input.
func RunConfined(ctx context.Context, name, command string, input []byte) ([]byte, error) {
	parent, err := os.MkdirTemp("", name+"-") // its mode keeps out the other processes of nobody
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(parent) //nolint:errcheck // only root can read what stays
	root := filepath.Join(parent, "root")
	if err := errors.Join(os.Mkdir(root, 0o700), os.Chown(root, nobody, nobody)); err != nil {
		return nil, fmt.Errorf("create the directory of a helper, which needs root: %w", err)
	}
	cmd := exec.CommandContext(ctx, self, command, root)
	cmd.Args[0] = name
	cmd.Env = []string{"TMPDIR=/"}
	cmd.Stdin = bytes.NewReader(input)
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := startWithoutNewPrivileges(cmd); err != nil {
		return nil, err
	}
	output, errRead := io.ReadAll(io.LimitReader(stdout, maxOutputBytes))
	_ = stdout.Close() // a helper that writes more fails
	errExit := cmd.Wait()
	return output, cmp.Or(ctx.Err(), errRead, errExit)
}

// Confine makes a directory the root of this process, limits its CPU time, and drops its privileges.
// If memory runs out, the kernel ends this process first.
func Confine(root string) error {
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0); err != nil {
		return err
	}
	if err := unix.Chroot(root); err != nil {
		return fmt.Errorf("change the root directory to %s: %w", root, err)
	}
	return errors.Join(
		os.Chdir("/"),
		unix.Setrlimit(unix.RLIMIT_CPU, &unix.Rlimit{Cur: maxCPUSeconds, Max: maxCPUSeconds}),
		DropPrivileges(),
	)
}
