package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"shoal/internal/durable"
	"shoal/raftstore"
	"shoal/raftstore/state"
	"shoal/worker"
)

// Config is what a node needs to run. Zero values take the default named.
type Config struct {
	StateDir      string // /var/lib/shoal
	Socket        string // /run/shoal/shoal.sock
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
	// Machine tells machines apart; default: the name that the firmware has. Moved
	// says that this one took the place of the one that StateDir was made on.
	Machine string
	Moved   bool
	Log     *slog.Logger // slog.Default()
	// WorkerEngine runs the tasks instead of Engine, in tests.
	WorkerEngine worker.Engine
	// TuneStore adjusts the configuration of the Raft store, in tests.
	TuneStore func(*raftstore.Config)
	// Helpers says that this program calls worker.RunHelper.
	Helpers bool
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
		return c, invalid("engine %q: expected unix:// and the absolute path of the Docker Engine's socket", c.Engine)
	}
	if c.GossipPort < 1 || c.GossipPort > 65535 {
		return c, invalid("gossip port %d: expected 1 to 65535", c.GossipPort)
	}
	return c, nil
}

func (c Config) engineSocket() string { return strings.TrimPrefix(c.Engine, "unix://") }

// Places below StateDir.
func (c Config) certDir() string     { return filepath.Join(c.StateDir, "certificates") }
func (c Config) raftDir() string     { return filepath.Join(c.StateDir, "raft") }
func (c Config) restoredDir() string { return filepath.Join(c.StateDir, "raft.restored") } // to be raftDir soon
func (c Config) damagedDir() string  { return filepath.Join(c.StateDir, "raft.damaged") }  // what raftDir was before it was refilled
func (c Config) backupDir() string   { return filepath.Join(c.StateDir, "backups") }
func (c Config) workerDir() string   { return filepath.Join(c.StateDir, "worker") }
func (c Config) record() string      { return filepath.Join(c.StateDir, "node.json") }
func (c Config) dataKey() string     { return filepath.Join(c.StateDir, "data.key") }

// fileDir is where the secrets and configs of a node's tasks are, beside the
// socket: on a tmpfs, which goes with the host's power.
func (c Config) fileDir(nodeID string) string {
	return filepath.Join(filepath.Dir(c.Socket), "files", nodeID)
}

// unfinished is there while an init or join has not come to its end: what else
// is there without a record is debris then, and no loss.
func (c Config) unfinished() string { return filepath.Join(c.StateDir, "unfinished") }

// begin makes room for a new membership.
func (c Config) begin() error {
	if err := c.wipe(); err != nil {
		return err
	}
	return durable.Write(c.unfinished(), nil)
}

// leftovers is what there is of a membership without its record.
func (c Config) leftovers() (found []string) {
	for _, path := range []string{c.raftDir(), c.workerDir(), c.certDir(), c.dataKey()} {
		if _, err := os.Lstat(path); err == nil {
			found = append(found, path)
		}
	}
	return found
}

// wipe forgets the cluster that this node was in. The lock stays, and so do
// backups: who leaves by mistake needs them.
func (c Config) wipe() error {
	if err := durable.Discard(c.record()); err != nil { // first: what is left without it is no membership
		return fmt.Errorf("remove cluster state: %w", err)
	}
	for _, path := range []string{c.raftDir(), c.restoredDir(), c.damagedDir(), c.workerDir(), c.certDir()} {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove cluster state: %w", err)
		}
	}
	if err := errors.Join(durable.Discard(c.dataKey()), durable.Remove(c.unfinished())); err != nil {
		return fmt.Errorf("remove cluster state: %w", err)
	}
	return nil
}
