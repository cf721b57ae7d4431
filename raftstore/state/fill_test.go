package state

import (
	"math/rand/v2"
	"net/netip"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/core/taskstate"
)

// Indexes that are filled at the end are those that grow with their table, and go on
// growing as they do.
func TestIndexesFilledAtTheEnd(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the same tasks each time
	task := func(i int) *Task {
		n := rng.IntN(1000)
		return &Task{
			ID: strconv.Itoa(i), ServiceID: strconv.Itoa(n % 20), Slot: n % 7, NodeID: strconv.Itoa(n % 30),
			Status:   taskstate.Status{State: taskstate.State(n % 3), ContainerID: strconv.Itoa(n % 900)},
			Networks: []TaskNetwork{{NetworkID: strconv.Itoa(n % 5), Addrs: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(n)}), 16)}}},
			Volumes:  []TaskVolume{{VolumeID: strconv.Itoa(n % 11)}},
		}
	}
	grown, filled := newTables(), newTables()
	for i := range 3000 {
		o := task(i)
		opsOf(grown.tasks).put(o)
		opsOf(filled.tasks).add(o)
	}
	filled.fill()
	compare := func(when string) {
		t.Helper()
		for i := range grown.tasks.indexes {
			want, got := rowsOf(grown.tasks.indexes[i]), rowsOf(filled.tasks.indexes[i])
			if diff := cmp.Diff(want, got); len(want) == 0 || diff != "" {
				t.Errorf("index %d %s, %d rows (-grown +filled):\n%s", i, when, len(want), diff)
			}
		}
	}
	compare("filled")
	for i := range 4000 {
		if i%3 == 0 {
			opsOf(grown.tasks).delete(strconv.Itoa(i))
			opsOf(filled.tasks).delete(strconv.Itoa(i))
			continue
		}
		o := task(i)
		opsOf(grown.tasks).put(o)
		opsOf(filled.tasks).put(o)
	}
	compare("changed afterwards")
}

func rowsOf(x index[*Task]) (rows []string) {
	x.tree.Ascend(func(r row) bool {
		rows = append(rows, r.key+" "+r.object.Key())
		return true
	})
	return rows
}
