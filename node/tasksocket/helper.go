package tasksocket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/backoff"
	"shoal/internal/host/helperproc"
)

// The helper process keeps the listening sockets open, so that the kernel queues
// connections while no daemon runs. It serves one daemon at a time: it sends one byte
// with the descriptors in the order of socketNames, and waits for the connection to
// close. It outlives upgrades, so later releases must understand this protocol.
const (
	helperCommand = "internal-socket-helper"
	helperSocket  = heldDir + "/helper"
	helperTimeout = 5 * time.Second // for sending the descriptors
)

// RunHelper runs the helper process if args name it, and reports whether they do.
// The process exits when its socket or Config.HelperDir is removed.
func RunHelper(args []string) (isHelper bool, err error) {
	if len(args) != 3 || args[0] != helperCommand {
		return false, nil
	}
	dir, helperDir := args[1], args[2]
	l, err := net.FileListener(os.NewFile(3, helperSocket))
	control, ok := l.(*net.UnixListener)
	if !ok {
		return true, errors.Join(errors.New("only the daemon can start the socket helper"), err)
	}
	files, err := helperproc.NewRemovalWatch(filepath.Join(dir, helperSocket), helperDir)
	if err != nil {
		return true, err
	}
	exit := make(chan error)
	go func() { exit <- handOver(control, dir) }() // these goroutines end with the process
	go func() { exit <- files.Wait() }()
	return true, <-exit
}

// handOver sends the inherited sockets to each daemon that connects.
func handOver(control *net.UnixListener, dir string) error {
	var fds []int
	for i := range socketNames() {
		fds = append(fds, 4+i)
	}
	for {
		daemon, err := control.AcceptUnix()
		if err != nil {
			return err
		}
		if _, _, err := daemon.WriteMsgUnix([]byte{0}, unix.UnixRights(fds...), nil); err == nil {
			_, _ = io.Copy(io.Discard, daemon) // until it exits
		}
		unpublish(dir)     // also if it exited before this process was ready
		_ = daemon.Close() // nothing is buffered
	}
}

// adopt gets the sockets from the helper that an earlier daemon started.
func adopt(dir string) (net.Conn, []*os.File, error) {
	helper, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: filepath.Join(dir, helperSocket)})
	if err != nil {
		return nil, nil, err
	}
	files, err := receiveSockets(helper)
	if err == nil {
		err = publish(dir)
	}
	if err != nil {
		closeAll(files)
		return nil, nil, errors.Join(err, helper.Close())
	}
	return helper, files, nil
}

// receiveSockets may return files together with an error.
func receiveSockets(helper *net.UnixConn) (files []*os.File, err error) {
	if err := helper.SetReadDeadline(time.Now().Add(helperTimeout)); err != nil {
		return nil, err
	}
	want := len(socketNames())
	rights := make([]byte, unix.CmsgSpace(4*want))
	_, n, _, _, err := helper.ReadMsgUnix(make([]byte, 1), rights)
	if err != nil {
		return nil, err
	}
	messages, err := unix.ParseSocketControlMessage(rights[:n])
	if err != nil {
		return nil, err
	}
	for _, message := range messages {
		fds, _ := unix.ParseUnixRights(&message) // other messages carry no sockets
		for _, fd := range fds {
			files = append(files, os.NewFile(uintptr(fd), "socket"))
		}
	}
	if len(files) != want {
		return files, fmt.Errorf("received %d sockets instead of %d", len(files), want)
	}
	return files, helper.SetReadDeadline(time.Time{})
}

// superviseHelper starts a helper whenever there is none, until ctx ends, and leaves it running.
func (s *Server) superviseHelper(ctx context.Context, helper net.Conn, files []*os.File) {
	wait := backoff.Backoff{Min: 200 * time.Millisecond, Max: time.Minute}
	for {
		var err error
		if helper == nil {
			helper, err = s.startHelper(files)
		}
		if err == nil {
			err = awaitExit(ctx, helper)
		}
		if wait.Wait(ctx) != nil {
			return
		}
		s.cfg.Log.Warn("socket helper process failed; restarting it", "error", err)
		helper = nil
	}
}

func awaitExit(ctx context.Context, helper net.Conn) error {
	defer helper.Close()
	stop := context.AfterFunc(ctx, func() { helper.Close() })
	defer stop()
	_, err := io.Copy(io.Discard, helper)
	return errors.Join(errors.New("process exited"), err)
}

func (s *Server) startHelper(files []*os.File) (net.Conn, error) {
	helperDir, err := filepath.Abs(s.cfg.HelperDir)
	if err != nil {
		return nil, err
	}
	control, err := listen(s.dir, helperSocket)
	if err != nil {
		return nil, err
	}
	defer control.Close()
	// The connection is queued first, so that the helper notices whenever the daemon exits.
	helper, err := net.Dial("unix", filepath.Join(s.dir, helperSocket))
	if err != nil {
		return nil, err
	}
	args := []string{helperCommand, s.dir, helperDir}
	cmd, err := helperproc.Start("shoal-sockets", helperDir, args, append([]*os.File{control}, files...))
	if err != nil {
		return nil, errors.Join(err, helper.Close())
	}
	go func() { _ = cmd.Wait() }() // not awaited: the process outlives the server
	return helper, nil
}
