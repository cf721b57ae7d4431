package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"

	"golang.org/x/sys/unix"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/worker/engine"
)

// dockerDriver manages plain volumes. Their data is in the engine while they are active, and
// staged in the directory of the location otherwise.
type dockerDriver struct{ agent *Agent }

func (dockerDriver) layout(p place) (place, error) { return p.under(""), nil }

func (dockerDriver) attach(context.Context, place) error { return nil }

// record is written before the data of a docker location moves into or out of the engine.
// recoverMove uses it to find the valid copy after a crash.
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
	if err := a.resumeRecreation(ctx, name); err != nil {
		return nil, err
	}
	v, err := a.findVolume(ctx, name)
	if v == nil {
		return nil, err
	}
	return identify(*v)
}

// recoverMove completes or undoes an interrupted move. Afterwards the location is
// inactive if and only if it has staged data.
func (d dockerDriver) recoverMove(ctx context.Context, p place) (record, error) {
	r, err := p.load()
	if err != nil || r.Name == "" || !p.present() {
		return r, err
	}
	v, err := d.agent.findPlain(ctx, r.Name)
	if v == nil || err != nil || v.Driver != "local" {
		return r, err
	}
	if v.is(r.Live) {
		return r, discard(p.data)
	}
	shell, err := identityOf(filepath.Dir(v.Mountpoint))
	ours := v.Labels[stagedLabel] == p.ID || shell != "" && shell == r.Shell
	if err == nil && ours && (!exists(v.Mountpoint) || isEmpty(v.Mountpoint)) {
		err = d.agent.removeVolume(ctx, v.Name)
	}
	return r, err
}

func (d dockerDriver) create(ctx context.Context, p place) error {
	r, err := d.recoverMove(ctx, p)
	if err != nil || r.Name != "" || p.External {
		return err
	}
	// An empty staged directory would hide a volume that was adopted in place.
	if v, err := d.agent.findPlain(ctx, p.EngineName); err != nil || v.is(p.Identity) {
		return err
	}
	if err := p.makeDir(); err != nil {
		return err
	}
	return makeData(p.data)
}

func (d dockerDriver) activate(ctx context.Context, p place) (string, error) {
	if err := d.agent.removeHalfCreated(ctx, p.EngineName); err != nil {
		return "", err
	}
	r, err := d.recoverMove(ctx, p)
	if err != nil {
		return "", err
	}
	v, err := d.agent.findPlain(ctx, p.EngineName)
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
	options := r.Options
	if options == nil {
		options = protectedOptions()
	}
	created, err := d.agent.createVolume(ctx, engine.Volume{Name: r.Name, Driver: "local", Labels: labels, Options: options})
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

func (d dockerDriver) setAside(ctx context.Context, p place) error {
	r, err := d.recoverMove(ctx, p)
	if err != nil || p.present() {
		return err
	}
	v, err := d.agent.findPlain(ctx, p.EngineName)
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
	if err := d.agent.evict(ctx, v.Name); err != nil {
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
	return d.agent.removeVolume(ctx, v.Name)
}

func (d dockerDriver) remove(ctx context.Context, p place) error {
	if _, err := d.recoverMove(ctx, p); err != nil {
		return err
	}
	v, err := d.agent.findPlain(ctx, p.EngineName)
	if err != nil || !v.is(p.Identity) || p.External && v.Options["device"] == "" {
		return err
	}
	return d.agent.removeVolume(ctx, v.Name)
}

func (d dockerDriver) verify(ctx context.Context, p place, create bool) (string, error) {
	v, err := d.agent.findPlain(ctx, p.EngineName)
	switch {
	case err != nil || v == nil && create:
		return "", err
	case v == nil:
		return "", notFound("Docker volume %s does not exist", p.EngineName)
	case v.Labels[locationLabel] != "":
		return "", nameTaken(p.EngineName)
	case v.Driver != "local" && p.Identity == "":
		return "", nil // a plugin's volume has no identity
	case v.identity == "":
		return "", notFound("the directory of Docker volume %s does not exist", p.EngineName)
	case !create && !v.matches(p.Identity):
		return "", notFound("Docker volume %s was removed and created again", p.EngineName)
	case v.Options["device"] != "":
		return "", d.agent.checkBound(ctx, v.Options)
	}
	return v.Mountpoint, nil
}

func (d dockerDriver) source(ctx context.Context, p place) (source, error) {
	r, err := p.load()
	if err != nil {
		return source{}, err
	}
	v, err := d.agent.findPlain(ctx, p.EngineName)
	switch {
	case err != nil:
		return source{}, err
	case p.present() && !v.is(r.Live):
		return source{data: p.data}, nil
	case !v.matches(p.Identity):
		return source{}, notFound("volume %s no longer exists on this node, or was replaced", p.EngineName)
	case v.Options["device"] == "" && isDir(v.Mountpoint):
		return source{v.Mountpoint, v.Name}, nil
	case boundDirectory(v.Options) != "":
		return source{v.Options["device"], v.Name}, d.agent.checkBound(ctx, v.Options)
	}
	return source{}, apierr.Precondition("volume %s is a device or a link, which shoal cannot copy", v.Name)
}

// examine reports that a location exists if it is staged or any plain volume has
// its name. The leader compares the identities.
func (dockerDriver) examine(ctx context.Context, p place, s *survey) (finding, error) {
	f := finding{place: p}
	staged := p.present() // before and after, because the data may be moving
	v, err := s.lookUp(ctx, p.EngineName)
	if err != nil {
		return f, err
	}
	if v.matches("") {
		f.Exists, f.Identity = true, v.identity
	}
	switch {
	case staged || p.present():
		f.Exists, f.data = true, p.data
	case v.matches(p.Identity):
		f.InUse = s.inUse[p.EngineName]
		s.notePrunable(p, v)
		if v.Options["device"] == "" {
			f.data = v.Mountpoint
		}
	}
	return f, nil
}

func (dockerDriver) activeAs(ctx context.Context, p place, find plainFinder) (volumespec.Location, bool, error) {
	l := p.Location
	if p.External {
		return l, false, nil
	}
	r, err := p.load()
	if err != nil {
		return l, false, err
	}
	v, err := find(ctx, cmp.Or(r.Name, p.EngineName))
	if !v.is(r.Live) && (p.present() || !v.is(p.Identity)) {
		return l, false, err
	}
	l.EngineName, l.Identity = v.Name, v.identity
	return l, true, nil
}
