package explain

import (
	"testing"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestDiskStep(t *testing.T) {
	disk := func(name, nodeID string, at volumespec.AttachmentState) *state.Disk {
		d := &state.Disk{LocationID: name, Handle: name, Parameters: volumespec.DiskParameters{Mode: volumespec.DiskExclusive}}
		return d.WithAttachment(state.DiskAttachment{NodeID: nodeID, Hostname: nodeID, State: at})
	}
	location := volumespec.Location{ID: "logs", Driver: volumespec.CSI}
	v := statetest.New(statetest.Node("a"), statetest.Node("b"), disk("logs", "b", volumespec.Attaching),
		&state.PersistentVolume{ID: "logs", Name: "logs", Phase: volumespec.Ready, Location: location}).View()
	const queued = "; that node gets one call at a time, and also waits for logs (attaching)"
	for _, c := range []struct {
		disk         *state.Disk
		nodeID, want string
	}{
		{&state.Disk{}, "a", "creating the disk of volume db"},
		{disk("db", "a", volumespec.Attaching), "a", "attaching the disk of volume db to node a"},
		{disk("db", "b", volumespec.Attaching), "b", "attaching the disk of volume db to node b" + queued},
		{disk("db", "b", volumespec.Attached), "b", "mounting the disk of volume db on node b"},
		{disk("db", "a", volumespec.Detaching), "a", "detaching the disk of volume db from node a"},
		{disk("db", "b", volumespec.Detaching), "a", "detaching the disk of volume db from node b" + queued},
	} {
		if got := diskStep(v, c.disk, "db", c.nodeID); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
