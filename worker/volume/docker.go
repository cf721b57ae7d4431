package volume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"

	"golang.org/x/sys/unix"

	"shoal/worker/engine"
)

// record is written before the data of a docker location moves into or out of the engine.
// recoverDocker uses it to find the valid copy after a crash.
type record struct {
	Name string
	// Live is the identity of the engine's copy. While that exists, a staged copy is outdated.
	Live string `json:",omitempty"`
	// Shell is the identity of the engine's directory above the data.
	Shell string `json:",omitempty"`
	// Labels and Options recreate the volume. With Options, the data stays on its device.
	Labels  map[string]string `json:",omitempty"`
	Options map[string]string `json:",omitempty"`
}

func (p place) save(r record) error {
	if err := p.makeDir(); err != nil {
		return err
	}
	return writeJSON(p.file(recordFile), r)
}

func (p place) load() (r record, err error) {
	err = readJSON(p.file(recordFile), &r)
	return r, err
}

// plainVolume is an engine volume with its identity, which is empty unless it is a plain
// volume that has its directory.
type plainVolume struct {
	engine.Volume
	identity string
}

func identify(v engine.Volume) (*plainVolume, error) {
	if v.Driver != "local" || v.Labels[locationLabel] != "" {
		return &plainVolume{Volume: v}, nil
	}
	dir := v.Mountpoint
	if v.Options["device"] != "" {
		dir = filepath.Dir(dir) // the device hides the mount point while it is in use
	}
	identity, err := identityOf(dir)
	return &plainVolume{v, identity}, err
}

// is reports whether v, which may be nil, has an identity that is not empty.
func (v *plainVolume) is(identity string) bool {
	return v != nil && identity != "" && v.identity == identity
}

// matches is like is, but the empty identity matches any.
func (v *plainVolume) matches(identity string) bool {
	return v != nil && v.identity != "" && (identity == "" || v.identity == identity)
}

func (a *Agent) findPlain(ctx context.Context, name string) (*plainVolume, error) {
	v, err := a.findVolume(ctx, name)
	if v == nil {
		return nil, err
	}
	return identify(*v)
}

// recoverDocker completes or undoes an interrupted move. Afterwards the location is
// inactive if and only if it has staged data.
func (a *Agent) recoverDocker(ctx context.Context, p place) (record, error) {
	r, err := p.load()
	if err != nil || r.Name == "" || !p.present() {
		return r, err
	}
	v, err := a.findPlain(ctx, r.Name)
	if v == nil || err != nil || v.Driver != "local" {
		return r, err
	}
	if v.is(r.Live) {
		return r, discard(p.data)
	}
	shell, err := identityOf(filepath.Dir(v.Mountpoint))
	ours := v.Labels[stagedLabel] == p.ID || shell != "" && shell == r.Shell
	if err == nil && ours && (!exists(v.Mountpoint) || isEmpty(v.Mountpoint)) {
		err = a.removeVolume(ctx, v.Name)
	}
	return r, err
}

func (a *Agent) createDocker(ctx context.Context, p place) error {
	r, err := a.recoverDocker(ctx, p)
	if err != nil || r.Name != "" || p.External {
		return err
	}
	// An empty staged directory would hide a volume that was adopted in place.
	if v, err := a.findPlain(ctx, p.EngineName); err != nil || v.is(p.Identity) {
		return err
	}
	if err := p.makeDir(); err != nil {
		return err
	}
	return makeData(p.data)
}

func (a *Agent) activateDocker(ctx context.Context, p place) (string, error) {
	r, err := a.recoverDocker(ctx, p)
	if err != nil {
		return "", err
	}
	v, err := a.findPlain(ctx, p.EngineName)
	switch staged := p.present(); {
	case err != nil:
		return "", err
	case v != nil && !staged && (v.is(r.Live) || v.is(p.Identity) || r.Options != nil && v.Labels[stagedLabel] == p.ID):
		return v.identity, nil
	case v != nil:
		return "", nameTaken(p.EngineName)
	case !staged && r.Options == nil:
		return "", notFound("volume %s has no data on this node", p.EngineName)
	}
	r.Name = p.EngineName
	if err := p.save(r); err != nil {
		return "", err
	}
	labels := map[string]string{}
	maps.Copy(labels, r.Labels)
	labels[stagedLabel] = p.ID
	created, err := a.engine.CreateVolume(ctx, engine.Volume{Name: r.Name, Driver: "local", Labels: labels, Options: r.Options})
	switch {
	case err != nil:
		return "", fmt.Errorf("create volume %s: %w", r.Name, err)
	case created.Labels[stagedLabel] != p.ID:
		return "", nameTaken(r.Name)
	case r.Options != nil:
		return identityOf(filepath.Dir(created.Mountpoint))
	}
	return moveIn(ctx, p, r, created.Mountpoint)
}

// moveIn replaces the empty directory of a new engine volume with the staged data.
func moveIn(ctx context.Context, p place, r record, target string) (string, error) {
	commit := func(dir string) (err error) {
		if r.Live, err = identityOf(dir); err != nil {
			return err
		}
		if err := p.save(r); err != nil {
			return err
		}
		if err = rename(dir, target); errors.Is(err, unix.ENOTEMPTY) || errors.Is(err, unix.EEXIST) {
			return nameTaken(r.Name)
		}
		return err
	}
	if err := commit(p.data); !errors.Is(err, unix.EXDEV) {
		return r.Live, err
	}
	sibling := target + ".shoal"
	if err := copyDurably(ctx, p.data, sibling); err != nil {
		return "", err
	}
	if err := commit(sibling); err != nil {
		return "", err
	}
	return r.Live, discard(p.data)
}

// moveOut stages the data of an engine volume, and leaves that without its directory.
func moveOut(ctx context.Context, p place, source string) error {
	if err := rename(source, p.data); !errors.Is(err, unix.EXDEV) {
		return err
	}
	if err := copyDurably(ctx, source, p.file(partialDir)); err != nil {
		return err
	}
	if err := rename(p.file(partialDir), p.data); err != nil {
		return err
	}
	return discard(source)
}

func copyDurably(ctx context.Context, from, to string) error {
	if err := copyTree(ctx, from, to, "auto"); err != nil {
		return err
	}
	return flush(to)
}

func (a *Agent) setAsideDocker(ctx context.Context, p place) error {
	r, err := a.recoverDocker(ctx, p)
	if err != nil || p.present() {
		return err
	}
	v, err := a.findPlain(ctx, p.EngineName)
	switch {
	case err != nil:
		return err
	case r.Options != nil && !v.is(r.Live) && (v == nil || v.Labels[stagedLabel] != p.ID):
		return nil // set aside already
	case !v.matches(p.Identity):
		return notFound("volume %s no longer exists on this node, or was replaced", p.EngineName)
	case p.External && v.Options["device"] == "":
		return nil // the name cannot be freed without moving the data
	}
	if err := a.evict(ctx, v.Name); err != nil {
		return err
	}
	r = record{Name: v.Name, Live: v.identity, Labels: v.Labels}
	if r.Shell, err = identityOf(filepath.Dir(v.Mountpoint)); err != nil {
		return err
	}
	if v.Options["device"] != "" {
		r.Options = v.Options
	}
	if err := p.save(r); err != nil {
		return err
	}
	if r.Options == nil {
		if err := moveOut(ctx, p, v.Mountpoint); err != nil {
			return fmt.Errorf("set volume %s aside: %w", v.Name, err)
		}
	}
	return a.removeVolume(ctx, v.Name)
}

func (a *Agent) deleteDocker(ctx context.Context, p place) error {
	if _, err := a.recoverDocker(ctx, p); err != nil {
		return err
	}
	v, err := a.findPlain(ctx, p.EngineName)
	if err != nil || !v.is(p.Identity) || p.External && v.Options["device"] == "" {
		return err
	}
	return a.removeVolume(ctx, v.Name)
}
