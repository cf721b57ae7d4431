package model

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"

	"shoal/worker/engine"
)

// dataPath is where all workloads keep their records.
const dataPath = "/data"

// containerDetails is what the fake engine does not know of a container.
type containerDetails struct {
	source      string // the volume or host path at dataPath, if any
	isAnonymous bool
	createdAt   time.Time
	startedAt   atomic.Pointer[time.Time]
}

// newDetails creates the anonymous volume or the host directory of a container, as Docker does.
func (d *dockerd) newDetails(ctx context.Context, s engine.Spec) (*containerDetails, error) {
	details := &containerDetails{createdAt: time.Now()}
	details.startedAt.Store(&time.Time{})
	switch mounts := volumeMounts(s); {
	case len(mounts) > 0:
		details.source = mounts[0].Source
	case s.HostConfig != nil && len(s.HostConfig.Binds) > 0 && env(s, "DATASET") != "":
		details.source, _, _ = strings.Cut(s.HostConfig.Binds[0], ":")
		return details, os.MkdirAll(filepath.Join(d.root, details.source), 0o755)
	case s.Config.Image == databaseImage:
		details.source = fmt.Sprintf("%x", sha256.Sum256([]byte(rand.Text())))
		details.isAnonymous = true
		_, err := d.CreateVolume(ctx, engine.Volume{Name: details.source})
		return details, err
	}
	return details, nil
}

func (d *dockerd) detailsOf(id string) *containerDetails {
	stored, _ := d.details.Load(id)
	details, _ := stored.(*containerDetails)
	return cmp.Or(details, &containerDetails{})
}

func (d *dockerd) dataSource(id string) string { return d.detailsOf(id).source }

func (d *dockerd) directoryOf(ctx context.Context, source string) (string, error) {
	if filepath.IsAbs(source) {
		return filepath.Join(d.root, source), nil
	}
	v, err := d.Volume(ctx, source)
	return cmp.Or(v.Options["device"], v.Mountpoint), err
}

func (d *dockerd) Inspect(ctx context.Context, id string) (*engine.Container, error) {
	c, err := d.Fake.Inspect(ctx, id)
	if err == nil {
		c.HasStorage = d.dataSource(c.ID) != ""
	}
	return c, err
}

// Storage gives times that are virtual, and so earlier than those of all files.
func (d *dockerd) Storage(ctx context.Context, id string) (*engine.Storage, error) {
	c, err := d.Inspect(ctx, id)
	if err != nil {
		return nil, err
	}
	spec, _ := d.Spec(c.ID)
	s := &engine.Storage{Summary: c.Summary, Host: spec.HostConfig}
	details := d.detailsOf(c.ID)
	if details.source == "" {
		return s, nil
	}
	s.CreatedAt = details.createdAt
	s.StartedAt = *details.startedAt.Load()
	s.Writable = map[string]string{dataPath: details.source}
	if v, err := d.Volume(ctx, details.source); err == nil {
		s.Volumes = map[string]engine.Volume{dataPath: v}
	}
	if spec.Config.Image == databaseImage {
		s.ImageVolumes = []string{dataPath}
		s.Ports = []uint32{5432}
	}
	return s, nil
}

// Remove also removes the container's anonymous volume, unless another one uses it.
func (d *dockerd) Remove(ctx context.Context, id string) error {
	if err := d.Fake.Remove(ctx, id); err != nil || !d.detailsOf(id).isAnonymous {
		return err
	}
	if err := d.RemoveVolume(ctx, d.dataSource(id)); !errdefs.IsConflict(err) {
		return err
	}
	return nil
}

func (d *dockerd) RemoveKeepingVolumes(ctx context.Context, id string) error {
	if d.isRunning(id) {
		return errdefs.ErrConflict
	}
	return d.Fake.Remove(ctx, id)
}
