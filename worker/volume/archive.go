package volume

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/worker/engine"
)

// archiveFile is the only file in the backup of a cluster's state or of an image.
const archiveFile = "/archive"

// StoreState implements volumerpc.Archiver.
func (*Agent) StoreState(ctx context.Context, r volumerpc.StateRequest) (volumerpc.Result, error) {
	tags := append(originTags(r.Origin),
		"volume="+volumespec.ClusterState, "taken="+r.TakenAt.Format(time.RFC3339Nano), fmt.Sprint("bytes=", len(r.Data)))
	for _, image := range r.Needs {
		tags = append(tags, "needs="+image)
	}
	result, err := newRepository(ctx, r.Repository).storeArchive(ctx, "cluster:"+r.Origin.Cluster, tags, bytes.NewReader(r.Data))
	result.TakenAt = r.TakenAt
	return result, err
}

// LoadState implements volumerpc.Archiver.
func (*Agent) LoadState(ctx context.Context, r volumerpc.ArchiveRequest) ([]byte, error) {
	return ReadState(ctx, r)
}

// ReadState is Agent.LoadState for a host that is in no cluster.
func ReadState(ctx context.Context, r volumerpc.ArchiveRequest) (data []byte, _ error) {
	repo := newRepository(ctx, r.Repository)
	err := repo.readArchive(ctx, r.BackupID, func(in io.Reader) (err error) {
		data, err = io.ReadAll(io.LimitReader(in, volumerpc.MaxStateBytes))
		return err
	})
	return data, repo.asDataLoss(ctx, err)
}

// StoreImage implements volumerpc.Archiver.
func (a *Agent) StoreImage(ctx context.Context, r volumerpc.ArchiveRequest) error {
	if _, err := a.cfg.Engine.Image(ctx, r.Image); err != nil {
		return err
	}
	archive, err := a.cfg.Engine.Save(ctx, r.Image)
	if err != nil {
		return err
	}
	defer archive.Close()
	_, err = newRepository(ctx, r.Repository).storeArchive(ctx, r.Image, append(originTags(r.Origin), "image="+r.Image), archive)
	return err
}

// VerifyImage implements volumerpc.Archiver. restic checks the hash of all that it reads.
func (*Agent) VerifyImage(ctx context.Context, r volumerpc.ArchiveRequest) error {
	repo := newRepository(ctx, r.Repository)
	return repo.asDataLoss(ctx, repo.readArchive(ctx, r.BackupID, func(in io.Reader) error {
		for archive := tar.NewReader(in); ; {
			_, err := archive.Next()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) {
				return damageError{err}
			}
			if err != nil {
				return err
			}
		}
	}))
}

// LoadImage implements volumerpc.Archiver.
func (a *Agent) LoadImage(ctx context.Context, r volumerpc.ArchiveRequest) (bool, error) {
	e := a.cfg.Engine
	local, err := a.localImage(ctx, r.Image)
	if !errdefs.IsNotFound(err) || r.BackupID == "" {
		return local.ID == r.Image, err
	}
	err = newRepository(ctx, r.Repository).readArchive(ctx, r.BackupID, func(in io.Reader) error { return e.LoadAs(ctx, r.Image, in) })
	if err != nil {
		return false, err
	}
	local, err = a.localImage(ctx, r.Image)
	if err != nil {
		return false, err
	}
	return local.ID == r.Image, e.Tag(ctx, local.ID, engine.Alias(r.Image)) // docker image prune removes images without a name
}

// localImage also finds a built image that has another ID in this engine's store.
func (a *Agent) localImage(ctx context.Context, ref string) (engine.Image, error) {
	local, err := a.cfg.Engine.Image(ctx, ref)
	if errdefs.IsNotFound(err) && strings.HasPrefix(ref, "sha256:") {
		return a.cfg.Engine.Image(ctx, engine.Alias(ref))
	}
	return local, err
}

// storeArchive stores one file, and reads it back. name keeps it in its own group of restic forget.
func (r repository) storeArchive(ctx context.Context, name string, tags []string, data io.Reader) (none volumerpc.Result, _ error) {
	if err := r.unlock(ctx); err != nil {
		return none, err
	}
	args := []string{"backup", "--json", "--stdin", "--stdin-filename", archiveFile, "--host", "shoal-" + name, "--tag", "shoal"}
	for _, tag := range tags {
		args = append(args, "--tag", tag)
	}
	var id string
	c, err := r.command(ctx, backupOutput(&id, func(int64) {}), args...)
	if err != nil {
		return none, err
	}
	sent, got := sha256.New(), sha256.New()
	c.Stdin = wholeInput{io.TeeReader(data, sent), c}
	if err := r.classify(c.run()); err != nil {
		return none, r.discard(ctx, id, err)
	}
	err = r.readArchive(ctx, id, func(in io.Reader) error { return pump(got, in) })
	if err == nil && !bytes.Equal(sent.Sum(nil), got.Sum(nil)) {
		err = damageError{errors.New("its content differs")}
	}
	return r.judge(ctx, id, err)
}

// wholeInput kills a command whose input breaks off. restic would take that for the end of the file.
type wholeInput struct {
	in      io.Reader
	command *command
}

func (w wholeInput) Read(p []byte) (int, error) {
	n, err := w.in.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		_ = w.command.Process.Kill() // it may have ended
	}
	return n, err
}

func (r repository) readArchive(ctx context.Context, id string, read func(io.Reader) error) error {
	if err := r.check(); err != nil {
		return err
	}
	return r.stream(ctx, read, "dump", "--no-lock", "--", id, archiveFile)
}
