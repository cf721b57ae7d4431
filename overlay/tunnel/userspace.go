package tunnel

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/containerd/errdefs"
	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/tun"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"
)

// userspaceDriver runs WireGuard in this process, on a TUN device. Its sockets are in the
// network namespace of the process, whatever that of the calling thread is.
type userspaceDriver struct{ device *device.Device }

// startUserspace attaches to the device, which it creates if necessary.
func startUserspace(w Want, log *slog.Logger) (*end, error) {
	file, err := attach(w.Link)
	if err != nil {
		return nil, err
	}
	// Up before WireGuard looks: it takes a link that is down as a request to
	// close its sockets.
	index, err := raise(w)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	t, err := tun.CreateTUNFromFile(file, w.MTU)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("tunnel device %s: %w", w.Link, err), file.Close())
	}
	return &end{index: index, driver: userspaceDriver{device.NewDevice(&releasingTUN{Device: t}, newDualStackBind(), logger(log))}}, nil
}

func (d userspaceDriver) read() (Want, error) {
	text, err := d.device.IpcGet()
	if err != nil {
		return Want{}, err
	}
	return parse(text)
}

func (d userspaceDriver) write(c wgtypes.Config) error {
	// Up comes first, so that IpcSet binds the port and returns the error. Otherwise the link's event may bring
	// the device up, fail to bind, and reset the port to 0, after which Up succeeds on a random port.
	if err := d.device.Up(); err != nil {
		return err
	}
	return d.device.IpcSet(ipcText(c))
}

// stopped is true once a deleted device has been read from.
func (d userspaceDriver) stopped() bool {
	select {
	case <-d.device.Wait():
		return true
	default:
		return false
	}
}

func (d userspaceDriver) close() { d.device.Close() }

// attach opens the TUN device of this name and makes it persistent.
func attach(name string) (*os.File, error) {
	file, err := openTUN(name)
	if errors.Is(err, unix.EINVAL) {
		// A link of another kind has our name: nobody else may make such ones.
		if err := removeLink(name); err != nil {
			return nil, err
		}
		file, err = openTUN(name)
	}
	switch {
	case errors.Is(err, unix.EBUSY):
		return nil, fmt.Errorf("tunnel device %s is in use by another process: %w", name, errdefs.ErrUnavailable)
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("tunnel device %s: this kernel has no /dev/net/tun, load the module tun: %w", name, errdefs.ErrFailedPrecondition)
	case err != nil:
		return nil, fmt.Errorf("tunnel device %s: %w", name, err)
	}
	return file, nil
}

func openTUN(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		// As wireguard-go does: without the header it would know nothing of
		// offloads, and be half as fast.
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err == nil {
		err = unix.IoctlSetInt(fd, unix.TUNSETPERSIST, 1)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "/dev/net/tun"), nil
}

// logger passes on what WireGuard says. Even its errors are nothing that anyone
// must act on: a peer that is away is one.
func logger(log *slog.Logger) *device.Logger {
	say := func(format string, args ...any) {
		if log.Enabled(context.Background(), slog.LevelDebug) {
			log.Debug("wireguard", "text", fmt.Sprintf(format, args...))
		}
	}
	return &device.Logger{Verbosef: say, Errorf: say}
}
