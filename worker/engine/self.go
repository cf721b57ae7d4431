package engine

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"

	"shoal/api/runspec"
)

// caBundle is where Go programs look first.
const caBundle = "/etc/ssl/certs/ca-certificates.crt"

// ProvideSelfImage makes runspec.SelfImageName an image with this program and the host's certificate authorities.
func (e *Engine) ProvideSelfImage(ctx context.Context) error {
	wanted := digest.Canonical.Digester()
	if err := writeSelfArchive(wanted.Hash()); err != nil {
		return err
	}
	old, err := e.Image(ctx, runspec.SelfImageName)
	if err != nil && !errdefs.IsNotFound(err) || slices.Equal(old.Layers, []string{wanted.Digest().String()}) {
		return err
	}
	reader, writer := io.Pipe()
	var writing sync.WaitGroup
	defer writing.Wait()
	defer reader.Close()
	writing.Go(func() { writer.CloseWithError(writeSelfArchive(writer)) })
	if err := e.importImage(ctx, runspec.SelfImageName, reader); err != nil {
		return err
	}
	if old.ID != "" {
		_ = e.RemoveImage(ctx, old.ID) // it stays while a container has it
	}
	return nil
}

// writeSelfArchive writes the same bytes for the same files.
func writeSelfArchive(out io.Writer) error {
	w := tar.NewWriter(out)
	if err := addFile(w, "/proc/self/exe", runspec.SelfProgram, 0o755); err != nil {
		return err
	}
	// The bundles of Debian, Fedora (two), SUSE and Alpine.
	for _, bundle := range []string{
		caBundle, "/etc/pki/tls/certs/ca-bundle.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
	} {
		if err := addFile(w, bundle, caBundle, 0o644); !errors.Is(err, os.ErrNotExist) {
			return errors.Join(err, w.Close())
		}
	}
	return w.Close()
}

func addFile(w *tar.Writer, source, target string, mode int64) error {
	file, err := os.Open(source)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if err := w.WriteHeader(&tar.Header{Name: target[1:], Mode: mode, Size: info.Size()}); err != nil {
		return err
	}
	_, err = io.Copy(w, file)
	return err
}
