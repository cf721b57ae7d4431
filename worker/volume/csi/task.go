package csi

import (
	"context"
	"errors"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/worker/engine"
)

// Host is the part of the operating system that tests simulate.
type Host interface {
	DialDriver(ctx context.Context, socket string) (net.Conn, error)
	// ShareMounts creates a directory below which the mounts of containers propagate to the host.
	ShareMounts(dir string) error
	IsMountPoint(dir string) bool
	// RemoveMountPoint unmounts and removes a directory, which need not exist. It deletes no data.
	RemoveMountPoint(dir string) error
}

func (d *Drivers) socketsDir() string { return filepath.Join(d.cfg.Dir, "sockets") }

// socket is a task's own, so that an update can start the next one first.
func (d *Drivers) socket(taskID string) string {
	return filepath.Join(d.socketsDir(), taskID, path.Base(runspec.CSIEndpoint))
}

// Configure gives the container of a driver's task what its roles need.
func (d *Drivers) Configure(t assignment.Task, s *engine.Spec) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.cfg.Host.ShareMounts(d.cfg.Dir); err != nil {
		return err
	}
	driver := driverOf(t)
	socketDir := filepath.Dir(d.socket(t.ID))
	disksDir := d.disksDir(driver.Name)
	// A controller may run as any user. Only root can reach the directory on the host.
	if err := errors.Join(os.MkdirAll(disksDir, 0o700), os.MkdirAll(socketDir, 0o700), os.Chmod(socketDir, 0o777)); err != nil {
		return err
	}
	const variable = "CSI_ENDPOINT="
	s.Config.Env = slices.DeleteFunc(slices.Clone(s.Config.Env), func(pair string) bool { return strings.HasPrefix(pair, variable) })
	s.Config.Env = append(s.Config.Env, variable+runspec.CSIEndpoint)
	bind(s, socketDir, path.Dir(strings.TrimPrefix(runspec.CSIEndpoint, "unix://")), "")
	if slices.Contains(driver.Roles, runspec.CSINode) {
		s.HostConfig.Privileged = true
		bind(s, "/dev", "/dev", "")
		bind(s, disksDir, disksDir, mount.PropagationRShared)
	}
	return nil
}

// bind replaces a mount with the same target, which a file that was written for Kubernetes has.
func bind(s *engine.Spec, source, target string, propagation mount.Propagation) {
	host := s.HostConfig
	host.Mounts = slices.DeleteFunc(slices.Clone(host.Mounts), func(m mount.Mount) bool { return path.Clean(m.Target) == target })
	host.Mounts = append(host.Mounts, mount.Mount{Type: mount.TypeBind, Source: source, Target: target, BindOptions: &mount.BindOptions{Propagation: propagation}})
}

// RemoveSockets removes those of the tasks that have ended. A task that is unknown may still listen:
// the assignments on disk can be behind.
func (d *Drivers) RemoveSockets(ctx context.Context) error {
	entries, _ := os.ReadDir(d.socketsDir()) // missing until a driver has run
	var errs []error
	for _, entry := range entries {
		taskID := entry.Name()
		if slices.ContainsFunc(d.cfg.Tasks(), func(t assignment.Task) bool { return t.ID == taskID }) {
			continue
		}
		if conn, err := d.cfg.Host.DialDriver(ctx, d.socket(taskID)); err == nil {
			conn.Close()
			continue
		}
		errs = append(errs, os.RemoveAll(filepath.Dir(d.socket(taskID))))
		d.mu.Lock()
		delete(d.descriptions, taskID)
		d.mu.Unlock()
	}
	return errors.Join(errs...)
}
