package model

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"google.golang.org/grpc/test/bufconn"

	"shoal/api/stackspec"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
	"shoal/worker/volume"
)

const (
	dataRoot = "/var/lib/docker"
	// jobTime is how long the task of a job runs.
	jobTime = 3 * time.Second
)

// dockerd adds volumes to the fake engine, and runs the program of the tasks: a container
// appends records to its volume until it has exited, except while it is paused.
type dockerd struct {
	*enginetest.Fake
	host, root string
	ledger     *ledger
	guard      guardProcess
	cloud      *cloud
	driver     *bufconn.Listener

	mu      sync.Mutex
	writers map[string]*writer // by container ID
	paused  map[string]bool
	details sync.Map // of *containerDetails, by container ID
}

var _ volume.Host = (*dockerd)(nil)

func newDockerd(host, root string, l *ledger) *dockerd {
	d := &dockerd{Fake: enginetest.NewFake(image, databaseImage), host: host, root: root, ledger: l}
	d.writers, d.paused, d.Description.Hostname = map[string]*writer{}, map[string]bool{}, host
	d.guard.clockSet = time.Now()
	return d
}

func (d *dockerd) Root() string { return d.root }

func (d *dockerd) DataRoot(context.Context) (string, error) {
	return filepath.Join(d.root, dataRoot), nil
}

func (d *dockerd) CheckVolumePlugin(context.Context, string) error { return errdefs.ErrUnavailable }

func (d *dockerd) volumeDir(name string) string {
	return filepath.Join(d.root, dataRoot, "volumes", name)
}

func (d *dockerd) Volume(_ context.Context, name string) (v engine.Volume, _ error) {
	data, err := os.ReadFile(filepath.Join(d.volumeDir(name), "opts.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return v, errdefs.ErrNotFound
	}
	err = cmp.Or(err, json.Unmarshal(data, &v))
	return v, err
}

func (d *dockerd) Volumes(ctx context.Context) (list []engine.Volume, complete bool, _ error) {
	entries, err := os.ReadDir(d.volumeDir(""))
	for _, entry := range entries {
		if v, err := d.Volume(ctx, entry.Name()); err == nil {
			list = append(list, v)
		}
	}
	return list, true, err
}

func (d *dockerd) CreateVolume(ctx context.Context, v engine.Volume) (engine.Volume, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if existing, err := d.Volume(ctx, v.Name); err == nil {
		return existing, nil
	}
	dir := d.volumeDir(v.Name)
	v.Driver, v.Mountpoint = "local", filepath.Join(dir, "_data")
	data, err := json.Marshal(v)
	// The rename keeps readers from seeing half a file.
	return v, cmp.Or(err, os.MkdirAll(v.Mountpoint, 0o755), os.WriteFile(filepath.Join(dir, "new"), data, 0o600),
		os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "opts.json")))
}

func (d *dockerd) RemoveVolume(ctx context.Context, name string) error {
	if users, _ := d.VolumeUsers(ctx, name); len(users) > 0 {
		return errdefs.ErrConflict
	}
	return os.RemoveAll(d.volumeDir(name))
}

func (d *dockerd) VolumeUsers(_ context.Context, name string) (users []engine.VolumeUser, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.Containers() {
		u := engine.VolumeUser{Summary: c.Summary, Paused: d.paused[c.ID], Writable: map[string]bool{}}
		if source := d.dataSource(c.ID); source != "" {
			u.Writable[source] = true
		}
		if u.Writable[name] || name == "" && c.State == engine.Running {
			users = append(users, u)
		}
	}
	return users, nil
}

func volumeMounts(s engine.Spec) []mount.Mount {
	if s.HostConfig == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.HostConfig.Mounts), func(m mount.Mount) bool { return m.Type != mount.TypeVolume })
}

func (d *dockerd) RemoveStopped(ctx context.Context, id string) error {
	if d.isRunning(id) {
		return errdefs.ErrConflict
	}
	return d.Remove(ctx, id)
}

func (d *dockerd) isRunning(id string) bool {
	c, err := d.Inspect(context.Background(), id)
	return err == nil && c.State == engine.Running
}

func (d *dockerd) Pause(_ context.Context, id string) error   { return d.setPaused(id, true) }
func (d *dockerd) Unpause(_ context.Context, id string) error { return d.setPaused(id, false) }

func (d *dockerd) setPaused(id string, paused bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.paused[id] = paused
	return nil
}

// Create also creates missing volumes, as Docker does.
func (d *dockerd) Create(ctx context.Context, s engine.Spec) (string, error) {
	for _, m := range volumeMounts(s) {
		v := engine.Volume{Name: m.Source}
		if o := m.VolumeOptions; o != nil {
			v.Labels, v.Options = o.Labels, cmp.Or(o.DriverConfig, &mount.Driver{}).Options
		}
		if _, err := d.CreateVolume(ctx, v); err != nil {
			return "", err
		}
	}
	details, err := d.newDetails(ctx, s)
	if err != nil {
		return "", err
	}
	id, err := d.Fake.Create(ctx, s)
	d.details.Store(id, details)
	return id, err
}

// Start opens the records of the container's volume. Like a mount, the open file follows a rename.
func (d *dockerd) Start(ctx context.Context, id string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	spec, _ := d.Spec(id)
	source := d.dataSource(id)
	if source == "" || d.isRunning(id) {
		return d.Fake.Start(ctx, id)
	}
	dir, err := d.directoryOf(ctx, source)
	if err != nil {
		return errdefs.ErrInvalidArgument.WithMessage("no such volume")
	}
	file, err := os.OpenFile(filepath.Join(dir, recordsFile), os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return errdefs.ErrInvalidArgument.WithMessage(err.Error())
	}
	if err := d.Fake.Start(ctx, id); err != nil {
		return errors.Join(err, file.Close())
	}
	d.detailsOf(id).startedAt.Store(new(time.Now()))
	w := &writer{name: spec.Name, host: d.host, dataset: env(spec, "DATASET"), file: file}
	w.running = func() bool { return d.isRunning(id) }
	if spec.Config.Labels[stackspec.CloneLabel] != "" {
		d.ledger.startInClone(w)
		return nil
	}
	if env(spec, "JOB") != "" {
		w.exitAt = time.Now().Add(jobTime)
	}
	d.writers[id] = w
	d.ledger.start(w)
	return nil
}

func (d *dockerd) loseContainers() {
	for _, c := range d.Containers() {
		d.LoseSilently(c.ID)
	}
}

func env(s engine.Spec, name string) string {
	for _, pair := range s.Config.Env {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

// tick lets each running container write one record.
func (d *dockerd) tick() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, w := range d.writers {
		switch {
		case !w.running():
			d.ledger.stop(w)
			delete(d.writers, id)
		case d.paused[id]:
		case !w.exitAt.IsZero() && time.Now().After(w.exitAt):
			d.Kill(id, 0, false)
		default:
			d.ledger.write(w)
		}
	}
}
