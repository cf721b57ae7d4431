package worker

import (
	"net/netip"
	"path/filepath"

	"shoal/worker/engine"
	"shoal/worker/executor/taskvolume"
)

// taskVolumeDir is beside the directory of secrets, not in it: that one is deleted recursively.
func taskVolumeDir(fileDir string) string { return filepath.Clean(fileDir) + ".volumes" }

func (w *Worker) newTaskVolumes(fileDir string) *taskvolume.Store {
	scratch, _ := filepath.Abs(filepath.Join(w.cfg.Dir, "scratch")) // fails only without a working directory, as opening the vault would have
	cfg := taskvolume.Config{RunDir: taskVolumeDir(fileDir), ScratchDir: scratch, Log: w.log}
	if docker, ok := w.engine.(*engine.Engine); ok {
		cfg.Inspect = docker.Volume
	}
	return taskvolume.New(cfg)
}

// nodeAddr returns the node's advertised address. If that is not an IP address, it returns
// the one at which the managers see the node.
func (w *Worker) nodeAddr() netip.Addr {
	if advertised, err := netip.ParseAddrPort(w.cfg.Session.Addr); err == nil && !advertised.Addr().IsUnspecified() {
		return advertised.Addr()
	}
	if k := w.network.Known(); k != nil {
		return k.Peers[w.cfg.NodeID].Addr
	}
	return netip.Addr{}
}
