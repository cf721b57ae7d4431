package usage

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/usage"
)

func TestUsageSurvivesARestart(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		n := startNodeIn(t, "", dir)
		c := n.start(t, "a", 2e8, 1<<20)
		n.set(c)
		advance(30*time.Minute + time.Second)
		n.fake.SetUsage(c.ID, 2e8, 900<<20)
		advance(2 * period)
		n.fake.SetUsage(c.ID, 2e8, 1<<20)
		advance(time.Until(began.Add(150 * time.Minute)))
		if got := n.profiles(time.Now())["web"]; got.Observed != 150*time.Minute || got.PeakMemory != 900<<20 {
			t.Errorf("the archive and the memory must count each sample once: %+v", got)
		}
		n.stop()
		advance(10 * time.Minute)

		n = startNodeIn(t, "", dir)
		advance(10 * time.Minute)
		if got := n.profiles(time.Now())["web"]; got.PeakMemory != 900<<20 || got.MilliCPUs[200] != 899 {
			t.Errorf("profile after a restart: %+v", got)
		}
		got, err := n.recorder.archive.Figures(t.Context(), usage.Selection{Since: began, Until: time.Now(), Step: 10 * time.Minute, AllServices: true})
		if err != nil {
			t.Fatal(err)
		}
		if web := got.Services["web"]; web.Peak().MemoryBytes != 900<<20 || web.PeakAt.Sub(began) != 30*time.Minute {
			t.Errorf("service: %+v", web)
		}
		running, stopped, idle := got.Steps[14], got.Steps[15], got.Steps[16]
		if running.Tasks.Count != 60 || running.Host.Count != 60 || stopped.Host.Count != 0 || idle.Tasks.Count != 0 || idle.Host.Count != 59 {
			t.Errorf("running: %+v\nstopped: %+v\nidle: %+v", running, stopped, idle)
		}
	})
}

func TestHostCPU(t *testing.T) {
	root := t.TempDir()
	var h hostCPU
	for _, c := range []struct {
		ticks          string
		cpus, nanoCPUs int64
	}{
		{"100 0 100 100 100 0 0 0 50 0", 0, 0},
		{"200 0 125 125 125 0 0 25 90 0", 2, 15e8},
		{"1 0 1 1 1 0 0 0 0 0", 0, 0}, // as after the migration of a virtual machine
	} {
		writeTree(t, root, map[string]string{"proc/stat": "cpu  " + c.ticks + "\ncpu0 1\ncpu1 1\nintr 5\n"})
		h.measure(root)
		if cpus, nanoCPUs := h.current(); cpus != c.cpus || nanoCPUs != c.nanoCPUs {
			t.Errorf("%s: %d of %d CPUs", c.ticks, nanoCPUs, cpus)
		}
	}
}

func TestArchiveLeavesRoomForTheClusterState(t *testing.T) {
	for disk, want := range map[usage.Disk]bool{
		{Total: 1 << 40, Free: 3 << 30}: true, {Total: 1 << 40, Free: 1 << 30}: false,
		{Total: 5 << 30, Free: 1 << 30}: true, {Total: 1 << 30, Free: 200 << 20}: false,
	} {
		if hasRoom([]usage.Disk{disk}) != want {
			t.Errorf("%+v: want %v", disk, want)
		}
	}
}
