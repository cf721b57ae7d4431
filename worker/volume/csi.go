package volume

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/worker/engine"
	"shoal/worker/volume/csi"
)

const (
	// csiRoot has the sockets of drivers and the mount points of disks. Like nfsRoot, it is
	// outside every directory that is removed to reset the engine or shoal.
	csiRoot = "/run/shoal-csi"
	// diskDir is the directory of a location on its disk. It hides lost+found from tasks.
	diskDir = "shoal-volume"
)

// csiDriver keeps the data on a disk, which the leader attaches and mounts. A detached disk
// cannot be marked, so only the leader's records say whether it is in the trash.
type csiDriver struct{ directoryDriver }

func (d csiDriver) layout(p place) (place, error) {
	if !plainName(p.Plugin, "-_.") {
		return p, apierr.Invalid("location %s: driver csi requires the name of a Plugin", p.ID)
	}
	mountPoint := d.agent.drivers.MountPoint(p.Location)
	p.provider = "the disk of CSI driver " + p.Plugin
	p = p.under(mountPoint)
	if !p.External {
		p.dir = filepath.Join(mountPoint, diskDir)
	}
	if !p.External || d.agent.diskMount(p.ID).HasDiskDir {
		p.data = filepath.Join(mountPoint, diskDir, dataDir)
	}
	return p, nil
}

func (d csiDriver) attach(_ context.Context, p place) error {
	if !d.agent.drivers.IsMounted(p.Location) {
		return errNotMounted(p.Plugin)
	}
	return nil
}

func errNotMounted(plugin string) error {
	return apierr.Unavailable("waiting for CSI driver %s to attach and mount its disk", plugin)
}

// verify activates the location, which keeps delayed transfers from overwriting it.
func (d csiDriver) verify(ctx context.Context, p place, _ bool) (string, error) {
	_, err := d.activate(ctx, p)
	return p.data, err
}

func (a *Agent) newDrivers() *csi.Drivers {
	host, isSimulated := a.cfg.Host.(csi.Host)
	if !isSimulated {
		host = kernel{}
	}
	return csi.New(csi.Config{Dir: a.hostPath(csiRoot), Host: host, Tasks: a.tasks})
}

func (a *Agent) tasks() []assignment.Task {
	if a.cfg.Tasks == nil {
		return nil
	}
	return a.cfg.Tasks()
}

// ConfigureDriver implements executor.Drivers.
func (a *Agent) ConfigureDriver(t assignment.Task, s *engine.Spec) error {
	return a.drivers.Configure(t, s)
}

var _ volumerpc.DiskAgent = (*Agent)(nil)

// CallDriver implements volumerpc.DiskAgent. The call outlasts its caller, so that the next leader's does not overtake it.
func (a *Agent) CallDriver(_ context.Context, r volumerpc.DiskRequest) (volumerpc.DiskResult, error) {
	ctx, cancel := context.WithTimeout(a.stopped, volumerpc.DriverTimeout)
	defer cancel()
	var step func(context.Context, place, volumerpc.DiskRequest) error
	switch r.Verb {
	case volumerpc.MountDisk:
		step = a.mountDisk
	case volumerpc.UnmountDisk:
		step = a.unmountDisk
	case volumerpc.GrowDisk:
		step = a.growDisk
	default:
		return a.drivers.Control(ctx, r)
	}
	err := a.withDisk(ctx, r, step)
	if errors.Is(err, errForeign) {
		return volumerpc.DiskResult{Foreign: true}, nil
	}
	if errors.Is(err, errMountFailed) {
		return volumerpc.DiskResult{Fault: err.Error()}, nil
	}
	if errors.Is(err, errMountHung) {
		return volumerpc.DiskResult{Hung: true}, nil
	}
	return volumerpc.DiskResult{}, err
}

// kernel is the csi.Host of a real node.
type kernel struct{}

func (kernel) DialDriver(ctx context.Context, socket string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "unix", socket)
}

// ShareMounts uses a tmpfs. A bind mount below a shared /run would have each disk mounted twice.
func (k kernel) ShareMounts(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	if err == nil && !k.IsMountPoint(dir) {
		err = unix.Mount("shoal-csi", dir, "tmpfs", 0, "mode=0700,size=16m")
	}
	if err == nil {
		err = unix.Mount("", dir, "", unix.MS_SHARED, "")
	}
	if err != nil {
		return fmt.Errorf("create the shared mount %s: %w", dir, err)
	}
	return nil
}

func (kernel) IsMountPoint(dir string) bool {
	source, _ := mountSource(dir) // empty after an error
	return source != ""
}

// RemoveMountPoint does not unmount lazily: its success says that the disk may be detached.
func (kernel) RemoveMountPoint(dir string) error { return removeMountPoint(dir, 0) }
