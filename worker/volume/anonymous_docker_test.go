//go:build docker

package volume

import (
	"fmt"
	"path/filepath"
	"testing"

	"shoal/core/volumerpc"
	"shoal/worker/engine"
)

func TestDockerTrashKeepsTheFirstAnonymousVolumesAndTheLast(t *testing.T) {
	n := newNode(t)
	trash := func(number int, container string) (locationID string) {
		t.Helper()
		v := engine.Volume{Name: fmt.Sprintf("%024d%040d", number, 0), Mountpoint: filepath.Join(n.cfg.Parent, "source")}
		n.sh(n.cfg.Parent, fmt.Sprint("mkdir -p source; echo ", number, " >source/number"))
		c := &engine.Storage{Volumes: map[string]engine.Volume{"/data": v}}
		c.Summary = engine.Summary{Name: container, Labels: map[string]string{serviceNameLabel: "db"}}
		_, err := n.trash(n.ctx, c, "/data")
		n.ok(err)
		return volumerpc.AnonymousPrefix + v.Name[:24]
	}
	const summary = "cat anonymous-*/data/number | sed -n '1p; 20,$p' | xargs"
	for number := 1; number <= maxTrashedPerService+3; number++ {
		trash(number, fmt.Sprint("db.", number))
	}
	n.want(n.cfg.Parent, summary, "1 20 23")
	undeleted := n.location(plain)
	undeleted.ID = trash(24, "db.23") // a second volume of that container
	n.want(n.cfg.Parent, summary, "1 20 23 24")

	_, err := n.Activate(n.ctx, undeleted)
	n.ok(err)
	n.ok(n.SetAside(n.ctx, undeleted))
	trash(25, "db.25")
	n.want(n.cfg.Parent, summary, "1 20 24 25")
}
