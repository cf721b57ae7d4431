package node

import (
	"cmp"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"shoal/internal/apierr"
	"shoal/node/statedir"
	"shoal/raftstore"
	"shoal/raftstore/state"
	"shoal/worker"
)

// Config is what a node needs to run. Zero values take the default named.
type Config struct {
	StateDir      string // /var/lib/shoal
	Socket        string // /run/shoal/shoal.sock
	SocketGroup   int    // ID of the group that may use Socket; that of the process
	Engine        string // unix:///var/run/docker.sock
	ListenAddr    string // 0.0.0.0:2377
	AdvertiseAddr string // chosen from the interfaces
	GossipPort    int    // 7946
	MetricsAddr   string // none
	Version       string
	Level         int // the highest feature level that this version understands; state.Level
	// UnlockKeyFile is where the unlock key of a locked manager is, so that it
	// starts without anybody's help; "": nowhere.
	UnlockKeyFile string
	// TLSNames are extra DNS names and IP addresses for this node's certificate while it is a manager.
	TLSNames  []string
	Dashboard DashboardConfig
	// Machine tells machines apart; default: the name that the firmware has. Moved
	// says that this one took the place of the one that StateDir was made on.
	Machine string
	Moved   bool
	Log     *slog.Logger // slog.Default()
	// WorkerEngine runs the tasks instead of Engine, in tests.
	WorkerEngine worker.Engine
	// Network replaces the host's sockets, in tests.
	Network Network
	// TuneStore adjusts the configuration of the Raft store; nil keeps the defaults.
	TuneStore func(*raftstore.Config)
	// Helpers says that this program calls worker.RunHelper.
	Helpers bool
	// SocketHelper says that it calls tasksocket.RunHelper.
	SocketHelper bool

	// ReservedMemory is kept out of the scheduler's reach, in bytes.
	ReservedMemory int64
	// ImageGCFree is the percentage of free disk space below which the build cache and old images are removed; 0: never.
	ImageGCFree int64
	// ImageExpiry is how long an image stays after the last revision that used it; 0: until disk space is low.
	ImageExpiry time.Duration
	// LogRetention and LogMaxBytes are those of worker.Config.
	LogRetention *time.Duration
	LogMaxBytes  int64
	// Daemon means that the node has the process to itself: it lowers its OOM score, and announces its restart.
	Daemon bool
}

// withDefaults fills in what is missing and refuses what cannot work.
func (c Config) withDefaults() (Config, error) {
	c.StateDir = cmp.Or(c.StateDir, "/var/lib/shoal")
	c.Socket = cmp.Or(c.Socket, "/run/shoal/shoal.sock")
	c.Engine = cmp.Or(c.Engine, "unix:///var/run/docker.sock")
	c.GossipPort = cmp.Or(c.GossipPort, 7946)
	c.Level = cmp.Or(c.Level, state.Level)
	c.Version = cmp.Or(c.Version, "dev")
	c.Log = cmp.Or(c.Log, slog.Default())
	c.Machine = cmp.Or(c.Machine, machineID())
	if path, ok := strings.CutPrefix(c.Engine, "unix://"); !ok || !filepath.IsAbs(path) {
		return c, apierr.Invalid("engine %q: expected unix:// and the absolute path of the Docker Engine's socket", c.Engine)
	}
	if c.GossipPort < 1 || c.GossipPort > 65535 {
		return c, apierr.Invalid("gossip port %d: expected 1 to 65535", c.GossipPort)
	}
	return c, nil
}

func (c Config) engineSocket() string { return strings.TrimPrefix(c.Engine, "unix://") }

func (c Config) dir() statedir.Dir { return statedir.Dir(c.StateDir) }

// fileDir is where the secrets and configs of a node's tasks are, beside the
// socket: on a tmpfs, which goes with the host's power.
func (c Config) fileDir(nodeID string) string {
	return filepath.Join(filepath.Dir(c.Socket), "files", nodeID)
}
