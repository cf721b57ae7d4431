package dispatcher

import (
	"testing"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
)

func TestSessionsByEra(t *testing.T) {
	for _, c := range []struct {
		worker, manager uint64
		refused         bool
		index           uint64 // from which the worker is told
	}{
		{0, 0, false, 9},
		{5, 5, false, 9},
		{5, 0, true, 9}, // this manager was given up
		{5, 4, true, 9},
		{0, 5, false, 0}, // what the worker has may be of a lost future
	} {
		hello := assignment.Hello{Era: c.worker, Index: 9}
		err := checkEra(&hello, c.manager)
		if errdefs.IsUnavailable(err) != c.refused || hello.Index != c.index {
			t.Errorf("worker of era %d, manager of %d: %v, told from %d", c.worker, c.manager, err, hello.Index)
		}
	}
}
