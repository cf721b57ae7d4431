package node

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

func TestNodeHoldsOnlyTheLocalSnapshotsOfADisk(t *testing.T) {
	disk := volumespec.Location{ID: "l", NodeID: "n1", Driver: volumespec.CSI}
	for class, want := range map[string]string{"": "snapshot daily of volume db", "nas": ""} {
		data := clusterData{
			volumes:   []volumespec.Volume{{ID: "v", Class: "cloud", Location: disk}},
			snapshots: []volumespec.Snapshot{{Name: "daily", VolumeID: "v", Volume: "db", Node: "n1"}},
			classes:   []volumespec.Class{{Name: "cloud", SnapshotClass: class}, {Name: "nas", Driver: volumespec.NFS}},
		}
		if got := strings.Join(data.onNode(swarm.Node{ID: "n1"}), "; "); got != want {
			t.Errorf("snapshot class %q: got %q, want %q", class, got, want)
		}
	}
}
