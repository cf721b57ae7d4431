package volume

import (
	"context"
	"fmt"
	"io/fs"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/docker/go-units"
	"golang.org/x/sys/unix"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

// headroom keeps a snapshot or a standby copy from taking the space that live volumes need.
type headroom struct {
	agent        *Agent
	reservations []volumespec.Location
}

// promises are the bytes that running copies have been allowed to write.
type promises struct {
	mu   sync.Mutex
	held map[*headroom]promise
}

type promise struct {
	device uint64
	bytes  int64
}

// newHeadroom returns nil for nil. The caller must release it.
func (a *Agent) newHeadroom(r *volumerpc.Headroom) *headroom {
	if r == nil {
		return nil
	}
	return &headroom{a, r.Reservations}
}

func (h *headroom) release() {
	if h != nil {
		h.agent.promises.mu.Lock()
		defer h.agent.promises.mu.Unlock()
		delete(h.agent.promises.held, h)
	}
}

// admit checks that dir can grow, and replaces the previous promise. The temporary bytes
// may use the margin, but not the reservations.
func (h *headroom) admit(ctx context.Context, dir string, growth, temporary int64) error {
	h.release()
	device, err := deviceOf(dir)
	if err != nil {
		return err
	}
	s, err := space(dir)
	if err != nil {
		return err
	}
	kept := max(temporary, s.Margin())
	kept += h.reserved(ctx, device, (s.Free-growth-kept)/2)
	if growth+kept > s.Free {
		size := func(n int64) string { return units.BytesSize(float64(n)) }
		return errdefs.ErrResourceExhausted.WithMessage(fmt.Sprintf("not enough space in %s: %s needed, %s free, and %s must stay free for live volumes; "+
			`free some space, for example with "shoal volume snapshot rm"`, dir, size(growth), size(s.Free), size(kept)))
	}
	return h.agent.promises.add(h, promise{device, growth}, s.Free-kept)
}

func (p *promises) add(h *headroom, next promise, room int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, other := range p.held {
		if other.device == next.device {
			room -= other.bytes
		}
	}
	if next.bytes > room {
		return apierr.Unavailable("waiting for other copies, which may need the free space")
	}
	if p.held == nil {
		p.held = map[*headroom]promise{}
	}
	p.held[h] = next
	return nil
}

// reserved returns an upper bound of what the volumes on a device have reserved and do not
// use yet. It measures them only until that bound is at most enough.
func (h *headroom) reserved(ctx context.Context, device uint64, enough int64) (unused int64) {
	var places []place
	for _, l := range h.reservations {
		p, err := h.agent.locate(ctx, l)
		if err != nil {
			continue // it is not on a device that responds
		}
		on, err := deviceOf(p.parent)
		if err == nil && on == device {
			places, unused = append(places, p), unused+p.Size
		}
	}
	for _, p := range places {
		if unused <= enough {
			break
		}
		unused -= min(h.agent.occupied(ctx, p), p.Size)
	}
	return unused
}

// occupied returns how much of its file system a location takes now, or 0 if that is unknown.
func (a *Agent) occupied(ctx context.Context, p place) int64 {
	var image unix.Stat_t
	if p.hasImage() && unix.Stat(p.file(imageFile), &image) == nil {
		return image.Blocks * 512
	}
	s, err := a.sourceOf(ctx, p)
	if err != nil {
		return 0
	}
	u, _ := measure(ctx, s.data) // what it has counted until an error exists
	return u.Allocated
}

func deviceOf(path string) (uint64, error) {
	var s unix.Stat_t
	if err := unix.Stat(path, &s); err != nil {
		return 0, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return s.Dev, nil
}
