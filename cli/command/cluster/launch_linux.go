package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"shoal/cli/command"
)

const (
	// launchTimeout: a daemon on a slow disk with a large log to replay.
	launchTimeout = 60 * time.Second
	// launchPoll: below what a user notices.
	launchPoll = 50 * time.Millisecond
)

// ensureDaemon starts a daemon when none answers on a unix socket.
func ensureDaemon(ctx context.Context, s *command.Shell, d daemonFlags, f *command.Flags) error {
	h, err := s.ResolveNode()
	if err != nil {
		return err
	}
	d.socket = h.Socket()
	if d.socket != "" {
		if err := d.check(); err != nil {
			return err
		}
	}
	if d.socket == "" {
		return refuseLocal(f, h)
	}
	switch err := dialSocket(d.socket); {
	case err == nil:
		return refuseLocal(f, h)
	case errors.Is(err, fs.ErrPermission):
		return h.PermissionError()
	}
	configured, configFlags := newDaemonFlags()
	if err := loadConfig(defaultConfigFile, configFlags); err != nil {
		return err
	}
	if d.socket != cmp.Or(configured.socket, command.DefaultSocket) && !f.Changed("state-dir") {
		return fmt.Errorf("no daemon is running at %s: start `shoal daemon`, or pass --state-dir to start one automatically", h.Addr)
	}
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locate the shoal executable: %w", err)
	}
	if _, err := os.Stat("/run/systemd/system"); err == nil {
		return launchUnit(ctx, s, exe, d.socket, d.settings(f, configFlags))
	}
	if !f.Changed("state-dir") {
		d.stateDir = configured.stateDir
	}
	return launchDetached(ctx, s, exe, d, f)
}

// args returns the command line of the daemon. It omits flags that were not given, so that
// the configuration file applies.
func (d *daemonFlags) args(f *command.Flags) []string {
	args := []string{"daemon", "--socket", d.socket}
	for _, name := range []string{"state-dir", "engine", "gossip-port", "listen-addr", "advertise-addr"} {
		if f.Changed(name) {
			args = append(args, "--"+name, f.Find(name).String())
		}
	}
	return args
}

// launchDetached starts the daemon in its own session, with a log file.
func launchDetached(ctx context.Context, s *command.Shell, exe string, d daemonFlags, f *command.Flags) error {
	if err := os.MkdirAll(d.stateDir, 0o700); err != nil {
		return fmt.Errorf("create the state directory: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(d.socket), 0o755); err != nil {
		return fmt.Errorf("create the socket directory: %w", err)
	}
	logPath := filepath.Join(d.stateDir, "daemon.log")
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open the daemon's log: %w", err)
	}
	defer log.Close()
	began, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return fmt.Errorf("open the daemon's log: %w", err)
	}
	cmd := exec.Command(exe, d.args(f)...) //nolint:gosec // our own program
	cmd.Dir = "/"
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start the daemon: %w", err)
	}
	pid := cmd.Process.Pid
	fmt.Fprintf(s.Err, "Started shoal daemon (pid %d, log %s)\n", pid, logPath)
	return awaitSocket(ctx, d.socket, func() error { return ended(pid) }, func() string { return logTail(logPath, began) })
}

// ended is how the child went, nil while it is there. It is asked rather than
// waited for, because the child is to outlive us.
func ended(pid int) error {
	var status syscall.WaitStatus
	got, err := syscall.Wait4(pid, &status, syscall.WNOHANG, nil)
	switch {
	case err != nil || got != pid:
		return nil
	case status.Signaled():
		return fmt.Errorf("signal: %s", status.Signal())
	}
	return fmt.Errorf("exit status %d", status.ExitStatus())
}

// awaitSocket waits until the daemon answers, ends, or takes too long.
func awaitSocket(ctx context.Context, socket string, ended func() error, why func() string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, launchTimeout, fmt.Errorf("no response within %s", launchTimeout))
	defer cancel()
	tick := time.NewTicker(launchPoll)
	defer tick.Stop()
	for !answers(socket) {
		if err := ended(); err != nil {
			return fmt.Errorf("the daemon exited during startup (%w):\n%s", err, why())
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the daemon is not responding at unix://%s: %w:\n%s", socket, context.Cause(ctx), why())
		case <-tick.C:
		}
	}
	return nil
}

// logTail is what the daemon wrote since offset, its last lines.
func logTail(path string, offset int64) string {
	data, err := os.ReadFile(path)
	if err != nil || int64(len(data)) <= offset {
		return "see " + path
	}
	lines := strings.Split(strings.TrimRight(string(data[offset:]), "\n"), "\n")
	const shown = 10
	if len(lines) > shown {
		lines = lines[len(lines)-shown:]
	}
	return strings.Join(lines, "\n")
}
