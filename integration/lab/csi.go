package lab

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"

	"shoal/integration/lab/debian"
)

// DiskDir is the directory for the disks of the loop driver, which all hosts share.
func (l *Lab) DiskDir() string { return filepath.Join(l.Dir(), "disks") }

// LoadLoopDriver creates DiskDir, and loads the image lab/loopcsi:debian into all engines.
// The program is built from integration/lab/loopcsi. The image also contains BusyBox.
func (l *Lab) LoadLoopDriver(ctx context.Context, program string) error {
	tools := debian.RootFS{
		Name: "loopcsi", Packages: []string{"xfsprogs", "mergerfs"},
		Programs: []string{"usr/sbin/mkfs.xfs", "usr/sbin/xfs_growfs", "usr/bin/mergerfs"},
	}
	file, err := tools.Tar(ctx)
	if err != nil {
		return err
	}
	system, systemErr := os.ReadFile(file)
	binary, binaryErr := os.ReadFile(program)
	if err := errors.Join(systemErr, binaryErr, os.MkdirAll(l.DiskDir(), 0o755)); err != nil {
		return err
	}
	// The writer is not closed, so that the archive continues with the system's entries.
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	if err := errors.Join(writeFile(w, "usr/bin/loopcsi", binary), w.Flush()); err != nil {
		return err
	}
	layer.Write(system)
	tarball, err := Image{Ref: "lab/loopcsi:debian", Names: []string{"loopcsi"}}.archive(layer.Bytes())
	if err != nil {
		return err
	}
	return l.loadArchive(ctx, tarball)
}
