package ingress

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"time"

	"shoal/internal/backoff"
	"shoal/internal/host/helperproc"
	"shoal/internal/wakeup"
	"shoal/worker/ingress/proxy"
)

const (
	helperCommand = "internal-ingress"
	acceptRetry   = 500 * time.Millisecond
	// waitingInterval limits how often requests for sleeping services interrupt the daemon.
	waitingInterval = 50 * time.Millisecond
)

// helper is the proxy process. Its goroutines end with the process.
type helper struct {
	spec      spec
	proxy     *proxy.Proxy
	listeners [2]net.Listener // like spec.Ports
	waiting   chan struct{}
	exit      chan error

	serving, draining bool
}

// RunHelper runs the proxy process if args name it, and reports whether they do.
// The process exits when it has drained, or when Config.RunDir or Config.StateDir is removed.
func RunHelper(args []string) (isHelper bool, err error) {
	if len(args) != 2 || args[0] != helperCommand {
		return false, nil
	}
	var a arguments
	if err := json.Unmarshal([]byte(args[1]), &a); err != nil {
		return true, fmt.Errorf("only the daemon can start the ingress proxy: %w", err)
	}
	proxy.TuneProcess()
	// The proxy must also start on a full disk, so it runs without a log that it cannot open.
	own, err := openLog(filepath.Join(a.StateDir, processLog), maxProcessLog)
	if err == nil {
		_ = debug.SetCrashOutput(own.current, debug.CrashOptions{})
	}
	log := slog.New(slog.NewTextHandler(own, nil))
	access, err := openLog(filepath.Join(a.StateDir, accessLog), maxAccessLog)
	if err != nil {
		log.Error("cannot open the access log", "error", err)
	}
	h := &helper{spec: a.Spec, waiting: make(chan struct{}, 1), exit: make(chan error)}
	tempFile, err := tempFilesIn(filepath.Join(a.StateDir, bufferDir))
	if err != nil {
		log.Error("cannot buffer large requests", "error", err)
	}
	h.proxy = proxy.New(proxy.Config{Wake: func(string) { wakeup.Send(h.waiting) }, AccessLog: access, TempFile: tempFile, Log: log})
	err = h.run(a)
	log.Info("proxy exits", "error", err) // the process has no standard error
	return true, err
}

func (h *helper) run(a arguments) error {
	if err := h.inheritListeners(); err != nil {
		return err
	}
	control, err := withShortPath(a.Socket, net.ListenUnix)
	if err != nil {
		return err
	}
	files, err := helperproc.NewRemovalWatch(a.Socket, a.StateDir) // only root can look up the paths
	if err != nil {
		return err
	}
	go func() { h.exit <- files.Wait() }()
	if err := helperproc.DropPrivileges(); err != nil {
		return err
	}
	go h.serveDaemons(control)
	for {
		debug.FreeOSMemory() // an idle process would keep the heap of its busiest time for minutes
		select {
		case err := <-h.exit:
			return err
		case <-time.After(30 * time.Second):
		}
	}
}

func (h *helper) inheritListeners() (err error) {
	fd := uintptr(3)
	for i, port := range h.spec.Ports {
		if port == 0 {
			continue
		}
		file := os.NewFile(fd, "socket")
		h.listeners[i], err = net.FileListener(file)
		if err != nil {
			return err
		}
		file.Close()
		fd++
	}
	return nil
}

func (h *helper) serveDaemons(control *net.UnixListener) {
	for {
		conn, err := control.AcceptUnix()
		if err != nil { // out of descriptors, which is no reason to stop serving
			<-time.After(acceptRetry)
			continue
		}
		_ = h.serveDaemon(conn) // the daemon has stopped
		_ = conn.Close()
	}
}

func (h *helper) serveDaemon(conn *net.UnixConn) error {
	if err := sendListeners(conn, h.listeners); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var notifier sync.WaitGroup
	defer notifier.Wait()
	defer cancel()
	// Each line is one Write, which a connection does not interleave with another.
	notifier.Go(func() {
		for backoff.Until(ctx, h.waiting, time.Time{}) == nil {
			_ = json.NewEncoder(conn).Encode(response{Waiting: true}) // the daemon also polls
			_ = backoff.Pause(ctx, waitingInterval)
		}
	})
	for decoder := json.NewDecoder(conn); ; {
		var r request
		if err := decoder.Decode(&r); err != nil {
			return err
		}
		if err := json.NewEncoder(conn).Encode(h.handle(r)); err != nil {
			return err
		}
	}
}

func (h *helper) handle(r request) response {
	h.proxy.Confirm(!r.MayBeIsolated)
	if r.Table != nil {
		h.proxy.Set(*r.Table)
	}
	if r.Table != nil && !h.serving {
		h.serving = true
		go h.serve(h.listeners[0], false)
		go h.serve(h.listeners[1], true)
		go h.proxy.ProbeTasks(context.Background())
	}
	if r.Drain > 0 {
		time.AfterFunc(r.Drain, func() { h.exit <- nil })
	}
	if r.Drain > 0 && !h.draining {
		h.draining = true
		go h.drain()
	}
	return response{
		Spec: h.spec, Draining: h.draining, Report: h.proxy.Report(), Requests: h.proxy.TakeRequests(), Busy: h.proxy.BusyTasks(),
		Isolated: h.proxy.Isolated(),
		Excluded: h.proxy.Excluded(),
		Batch:    h.proxy.NextBatch(r.Stored),
	}
}

func (h *helper) drain() {
	err := h.proxy.Shutdown(context.Background())
	<-time.After(3 * pollInterval) // for the daemon to store one batch, and to collect the last counts
	h.exit <- err
}

func (h *helper) serve(l net.Listener, secure bool) {
	if l == nil {
		return
	}
	if err := h.proxy.Serve(l, secure); err != nil {
		h.exit <- err
	}
}
