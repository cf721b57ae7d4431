//go:build docker

package volume

import (
	"context"
	"errors"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/worker/engine"
)

// crashingEngine creates a volume, and dies before it has stored the labels.
type crashingEngine struct{ volumeEngine }

func (e crashingEngine) CreateVolume(ctx context.Context, v engine.Volume) (engine.Volume, error) {
	_, err := e.volumeEngine.CreateVolume(ctx, engine.Volume{Name: v.Name})
	return engine.Volume{}, errors.Join(err, errdefs.ErrUnavailable)
}

func TestDockerActivationSurvivesACrashOfTheEngine(t *testing.T) {
	n := newNode(t)
	from, data := n.active(directory)
	n.sh(data, populate)
	interrupted := func(driver volumespec.Driver) volumespec.Location {
		l := n.of(driver)
		_, err := n.Copy(n.ctx, volumerpc.CopyRequest{From: from, To: l, Final: true}, nil)
		n.ok(err)
		earlier := New(n.cfg)
		earlier.engine = crashingEngine{earlier.engine}
		_, err = earlier.Activate(n.ctx, l)
		n.fails(err, errdefs.IsUnavailable, "unavailable")
		return l
	}
	for _, driver := range []volumespec.Driver{volumespec.Docker, volumespec.Directory} {
		l := interrupted(driver)
		_, err := n.Activate(n.ctx, l)
		n.ok(err)
		n.same(data, n.data(l))

		used := interrupted(driver)
		v, err := n.engine.Volume(n.ctx, used.EngineName)
		n.ok(err)
		n.sh(v.Mountpoint, "echo mine >f")
		_, err = n.Activate(n.ctx, used)
		n.fails(err, errdefs.IsConflict, "another Docker volume")
		n.want(v.Mountpoint, "cat f", "mine")
	}
}
