package lab

import (
	"context"
	"os"
	"path/filepath"
)

const mountSystem = `mkdir -p "$1" /run/system
mount --bind "$1" /run/system
rm -f /run/system/mounted`

// resumeSystem does what the units of ufw and sshd would do at boot.
const resumeSystem = `mkdir -p /run/sshd ` + SSHHome + `
[ ! -e /usr/lib/ufw/ufw-init ] || /usr/lib/ufw/ufw-init start`

// KeepSystem puts the host's changes to /etc, /usr and /var on its disk, for [System.BootAgain]. Call it before the first change.
func (h *Host) KeepSystem(ctx context.Context) error {
	_, err := h.Run(ctx, "sh", "-euc", mountSystem, "sh", h.systemDir())
	return err
}

// KeepsSystem reports whether [Host.KeepSystem] has been called, by any process.
func (h *Host) KeepsSystem() bool {
	_, err := os.Stat(h.systemDir())
	return err == nil
}

func (h *Host) systemDir() string { return filepath.Join(h.Dir, "system") }

// BootAgain follows PowerOff. It starts ufw if that is enabled, systemd with the enabled units, and sshd.
func (s System) BootAgain(ctx context.Context, sshPort int) error {
	if err := s.PowerOn(ctx); err != nil {
		return err
	}
	if err := s.KeepSystem(ctx); err != nil {
		return err
	}
	if err := s.changeSystem(ctx, resumeSystem); err != nil {
		return err
	}
	if _, err := s.BootSystemd(ctx); err != nil {
		return err
	}
	return s.runSSH(ctx, sshPort)
}
