package disk

import (
	"maps"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

func TestCreationNamesTheClaim(t *testing.T) {
	const name, namespace, volume = "csi.storage.k8s.io/pvc/name", "csi.storage.k8s.io/pvc/namespace", "csi.storage.k8s.io/pv/name"
	for title, c := range map[string]struct {
		prepare func(*world)
		want    map[string]string
	}{
		"a claim": {func(*world) {}, map[string]string{name: "data", namespace: "default", volume: "shoal-location"}},
		"a replica in a stack": {func(w *world) {
			claim := *w.View().VolumeClaim("data")
			claim.Spec.Labels = map[string]string{stackspec.Label: "shop"}
			p := *w.volume()
			p.Replica = "2"
			w.Put(&claim, &p)
		}, map[string]string{name: "data.2", namespace: "shop", volume: "shoal-location"}},
		"an option of the class": {func(w *world) {
			class, _ := w.View().VolumeClass("cloud")
			class.Options = map[string]string{namespace: "team", "type": "ssd"}
			w.Put(&state.VolumeClass{Spec: class})
		}, map[string]string{name: "data", namespace: "team", volume: "shoal-location", "type": "ssd"}},
		"a driver that refuses unknown parameters": {func(w *world) {
			w.refuse = func(r volumerpc.DiskRequest) error {
				if len(r.Parameters.Options) > 0 {
					return errdefs.ErrInvalidArgument
				}
				return nil
			}
		}, nil},
		"a creation from before an upgrade": {func(w *world) {
			w.failures[volumerpc.CreateDisk] = errdefs.ErrUnavailable
			w.start("a")
			w.expect("create")
			clear(w.failures)
			stored := *w.View().Disk("location")
			stored.Metadata = nil // as version 1.1.0 stores it
			w.Put(&stored)
		}, nil},
	} {
		t.Run(title, func(t *testing.T) {
			w := newCloud(t)
			c.prepare(w)
			w.start("a")
			_, err := w.reconciler.Reconcile(t.Context(), "location")
			if got := w.requests[volumerpc.CreateDisk].Parameters.Options; err != nil || !maps.Equal(got, c.want) {
				t.Errorf("parameters %v (%v), want %v", got, err, c.want)
			}
		})
	}
}
