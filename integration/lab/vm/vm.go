// Package vm replaces a lab host with a virtual machine that runs stock Debian 13:
// its own kernel, systemd, cgroup v2, AppArmor and Docker Engine.
//
// QEMU and an ssh connection run as processes of the lab host, so they end with
// the lab. The machine takes over the host's name and addresses, and the host's
// sockets lead to the machine's. Host.Shoal, Host.Docker and Host.LoadImage
// therefore act on the machine; Machine.Shell runs commands inside it.
//
// The CPU is always emulated, so the package needs no KVM.
package vm

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"shoal/integration/lab"
)

// bootTime limits a boot or a shutdown. Either takes under a minute on an idle machine.
const bootTime = 10 * time.Minute

// connectToSwitch hands the host's port on the lab's switch to the machine.
const connectToSwitch = `address flush dev eth0
link add br0 type bridge
tuntap add tap0 mode tap
link set eth0 master br0
link set tap0 master br0 up
link set br0 up
`

// Machine is a virtual machine in the place of a lab host. The host's directory
// has its logs: console.log, journal.log, qemu.log and ssh.log.
type Machine struct {
	Host *lab.Host

	stock     string // the cached directory with the kernel and the stock disk
	qemu, ssh *lab.Process
}

// Start boots a new machine in the place of h, which must run no engine and no
// daemon. The first call builds the stock disk, and may return debian.ErrDownload.
func Start(ctx context.Context, h *lab.Host) (*Machine, error) {
	stock, err := stockSystem().Install(ctx)
	if err != nil {
		return nil, err
	}
	m := &Machine{Host: h, stock: stock}
	if err := m.createDisk(ctx); err != nil {
		return nil, fmt.Errorf("create the disk of %s: %w", h.Name, err)
	}
	if _, err := h.RunInput(ctx, connectToSwitch, "ip", "-batch", "-"); err != nil {
		return nil, err
	}
	return m, m.Boot(ctx)
}

// Boot powers the machine on, and waits until systemd has started every unit. A unit that fails is an error.
func (m *Machine) Boot(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, bootTime)
	defer cancel()
	if m.qemu, err = m.Host.Start(ctx, "qemu", m.qemuCommand()...); err != nil {
		return err
	}
	if err = m.connect(ctx); err == nil {
		_, err = m.Shell(ctx, "systemctl is-system-running --wait || { systemctl --failed; exit 1; }")
	}
	if err != nil {
		return fmt.Errorf("boot %s: %w", m.Host.Name, errors.Join(err, m.kernelPanic()))
	}
	return nil
}

// Shutdown runs `systemctl reboot`, and waits until the kernel resets the machine. It stays off until Boot.
func (m *Machine) Shutdown(ctx context.Context) error {
	_, requested := m.Shell(ctx, "systemctl reboot") // the connection may end before the command does
	err := lab.WaitFor(ctx, bootTime, m.Host.Name+" to shut down", func() (string, bool) { return "QEMU is running", !m.qemu.Running() })
	if err != nil {
		return errors.Join(err, requested)
	}
	return errors.Join(m.kernelPanic(), m.disconnect())
}

// kernelPanic returns an error if the kernel has panicked. That ends QEMU, as a reboot does.
func (m *Machine) kernelPanic() error {
	console, err := m.Console()
	if strings.Contains(console, "Kernel panic") {
		return errors.New("the kernel has panicked; see console.log")
	}
	return err
}

// CutPower kills the machine. Its page cache is lost, so a missing fsync shows.
// Whatever has reached the virtual disk survives, so a missing cache flush does not.
func (m *Machine) CutPower() error { return errors.Join(m.qemu.Kill9(), m.disconnect()) }

// Console returns the kernel's warnings and errors, and systemd's during the last stage of a shutdown, of all boots.
func (m *Machine) Console() (string, error) {
	text, err := os.ReadFile(m.log("console"))
	return string(text), err
}

func (m *Machine) qemuCommand() []string {
	ip := netip.MustParseAddr(m.Host.Addr).As4()
	return []string{
		"qemu-system-x86_64", "-machine", "q35", "-nodefaults", "-display", "none", "-no-reboot",
		// Later models have vector instructions, which are slower to emulate than the code they replace.
		"-accel", "tcg,tb-size=1024", "-cpu", "Westmere", "-m", "3072",
		// A second CPU can run a stale translation of code that the kernel is patching, which ends in "Oops: int3".
		"-smp", "1",
		"-kernel", filepath.Join(m.stock, "vmlinuz"), "-initrd", filepath.Join(m.stock, "initrd.img"),
		"-append", "root=/dev/vda ro console=ttyS0 quiet loglevel=5 panic=-1 mitigations=off no_timer_check init_on_alloc=0 audit=0",
		// This machine's page cache outlives QEMU, so flushing it would change nothing.
		"-drive", "file=" + filepath.Join(m.dir(), "disk.img") + ",format=raw,if=virtio,cache=unsafe",
		"-netdev", "tap,id=lab,ifname=tap0,script=no,downscript=no",
		"-device", fmt.Sprintf("virtio-net-pci,netdev=lab,romfile=,mac=02:d6:00:00:%02x:%02x", ip[2], ip[3]),
		"-device", "virtio-rng-pci",
		"-chardev", "file,id=console,append=on,path=" + m.log("console"), "-serial", "chardev:console",
		"-chardev", "file,id=journal,append=on,path=" + m.log("journal"),
		"-device", "virtio-serial-pci", "-device", "virtconsole,chardev=journal",
	}
}

func (m *Machine) dir() string { return filepath.Join(m.Host.Dir, "vm") }

func (m *Machine) log(name string) string { return filepath.Join(m.Host.Dir, name+".log") }
