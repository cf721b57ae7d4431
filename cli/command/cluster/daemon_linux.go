package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"shoal/cli/command"
	"shoal/cli/load/compose"
	"shoal/cli/workflow/stackenv"
	"shoal/internal/host/hostinfo"
	"shoal/node"
	"shoal/raftstore"
)

// NoDaemonHint follows the error about an unreachable daemon.
const NoDaemonHint = "is it running? 'shoal init' and 'shoal join' start it"

// DaemonFunc runs a node until ctx ends.
type DaemonFunc = func(ctx context.Context, c node.Config) error

func (d *daemonFlags) check() error {
	if !filepath.IsAbs(d.stateDir) {
		return command.BadFlag("state-dir", d.stateDir, "must be an absolute path")
	}
	if d.socket != "" && !filepath.IsAbs(d.socket) {
		return command.BadFlag("socket", d.socket, "must be an absolute path")
	}
	const longest = 107 // sun_path of unix(7), less the closing zero
	if len(d.socket) > longest {
		return command.BadFlag("socket", d.socket, "must be at most %d bytes long", longest)
	}
	if path, ok := strings.CutPrefix(d.engine, "unix://"); !ok || !filepath.IsAbs(path) || path == "/" {
		return command.BadFlag("engine", d.engine, "must be unix:///PATH")
	}
	// A leader sends heartbeats at up to a fifth of its timeout, which must stay below
	// the 500ms of managers that use the default.
	if d.electionTimeout > 2*time.Second {
		return command.BadFlag("election-timeout", d.electionTimeout.String(), "must be at most 2s")
	}
	if total, _ := hostinfo.Memory(); total > 0 && d.reservedMemory.Value() >= total || d.reservedMemory < 0 {
		return command.BadFlag("reserve-memory", d.reservedMemory.String(), "must be less than this host's %d MiB", total>>20)
	}
	return d.checkDashboard()
}

func (d *daemonFlags) checkDashboard() error {
	switch {
	case d.uiAddr == "" && (d.uiCert != "" || d.uiKey != "" || len(d.uiHosts) > 0):
		return &command.ExitError{Code: command.CodeFlag, Err: errors.New("--ui-cert, --ui-key and --ui-host require --ui-addr")}
	case (d.uiCert == "") != (d.uiKey == ""):
		return &command.ExitError{Code: command.CodeFlag, Err: errors.New("--ui-cert and --ui-key must be set together")}
	}
	return nil
}

func runDaemon(ctx context.Context, s *command.Shell, daemon DaemonFunc, d *daemonFlags, f *command.Flags) error {
	if err := loadConfig(d.configFile, f); err != nil {
		return err
	}
	if d.socket == "" {
		d.socket = command.DefaultSocket
		if f.Changed("socket") {
			return command.BadFlag("socket", "", "must be an absolute path")
		}
	}
	if err := d.check(); err != nil {
		return err
	}
	gid, err := groupID(d.group)
	if err != nil {
		return err
	}
	if daemon == nil {
		return errors.New("this build of shoal has no daemon")
	}
	log, err := newLogger(s.Err, d.logFormat, d.logLevel)
	if err != nil {
		return err
	}
	stopReleasing := releaseMemory(ctx)
	defer stopReleasing()
	err = daemon(ctx, node.Config{
		StateDir: d.stateDir, Socket: d.socket, SocketGroup: gid, TLSNames: d.tlsNames, Engine: d.engine,
		ListenAddr: d.listen, AdvertiseAddr: d.advertise, GossipPort: int(d.gossipPort), Moved: d.moved,
		MetricsAddr: d.metrics, UnlockKeyFile: d.unlockKeyFile, Version: s.Version, Log: log,
		ReservedMemory: d.reservedMemory.Value(), ImageGCFree: d.imageGCFree, ImageExpiry: d.imageExpiry,
		LogRetention: d.logRetention, LogMaxBytes: d.logMaxSize.Value(),
		Dashboard: node.DashboardConfig{
			Addr: d.uiAddr, CertFile: d.uiCert, KeyFile: d.uiKey, Hosts: d.uiHosts,
			Composer: compose.Describer{}, Variables: stackenv.Editor{Loader: stackenv.NewConfinedLoader()},
		},
		TuneStore: func(c *raftstore.Config) { // zero selects the default
			c.Heartbeat, c.Election, c.Lease, c.MaxAppend = d.electionTimeout, d.electionTimeout, d.electionTimeout, d.diskTimeout
		},
	})
	if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
		return nil // asked to stop, and did
	}
	return err
}

// groupID looks up the socket's group. It returns 0 for none, which includes a host without a docker group.
func groupID(name string) (int, error) {
	id := name
	if group, err := user.LookupGroup(name); err == nil {
		id = group.Gid
	} else if name == "" || name == defaultGroup {
		return 0, nil
	}
	gid, err := strconv.Atoi(id)
	if err != nil || gid < 0 {
		return 0, command.BadFlag("group", name, `must be an existing group, a group ID, or "" for none`)
	}
	return gid, nil
}

func newLogger(w io.Writer, format, level string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, fmt.Errorf("log level %q: %w", level, err)
	}
	opts := &slog.HandlerOptions{Level: l}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	}
	return slog.New(slog.NewTextHandler(w, opts)), nil
}
