package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
)

// The entries of a location's directory.
const (
	dataDir      = "data"
	partialDir   = "partial" // replaces data when it is complete
	activeFile   = "active"  // holds the engine name while tasks may mount the data
	asideFile    = "aside"   // the active file of a location that was set aside
	labelFile    = "label.json"
	copyingFile  = "copying"  // exists until the final pass of a copy has finished
	ownerFile    = "owner"    // holds the owner to set before the next start
	restoredFile = "restored" // holds the ID of the backup that data equals
	recordFile   = "docker.json"
	imageFile    = "image"
	mountDir     = "mnt"
)

// parentMarker distinguishes a parent directory from the empty mount point below it.
const parentMarker = ".shoal-volumes"

// place is a location with its paths on this node.
type place struct {
	volumespec.Location
	parent, dir, data string
	custom            bool   // parent is not the default, and shoal does not create it
	provider          string // names the server or plugin that has the data, if there is one

	checkpoint *checkpoint // set by fill, if the last writer was the first pass of a copy
}

func (p place) file(name string) string { return filepath.Join(p.dir, name) }

// storage is the directory whose file system holds the data.
func (p place) storage() string {
	if p.External && !p.Traits().Plain {
		return p.data
	}
	return p.parent
}

// storageName names the storage in messages. The mount point of an export means nothing to users.
func (p place) storageName() string { return cmp.Or(p.provider, "storage "+p.storage()) }

func (p place) inDefaultParent() bool { return p.storage() == p.parent && !p.custom }

// hasImage reports whether the data is inside a loop file.
func (p place) hasImage() bool { return p.Traits().Preallocated && !p.External }

// explainDenied adds the usual reason why a file server refuses root.
func (p place) explainDenied(err error) error {
	if !errors.Is(err, fs.ErrPermission) || p.Driver.Local() || p.Traits().Opaque {
		return err
	}
	return fmt.Errorf("%w; %s must allow access by root: export it with no_root_squash", err, p.storageName())
}

// locate returns the place of a location whose storage responds.
func (a *Agent) locate(ctx context.Context, l volumespec.Location) (place, error) {
	p, err := a.placeOf(ctx, l)
	if err != nil || p.inDefaultParent() {
		return p, err
	}
	_, err = probeNamed(ctx, &a.probes, p.storage(), p.storageName(), func() (struct{}, error) {
		return struct{}{}, a.reach(ctx, p)
	})
	return p, err
}

// placeOf checks a location and computes its paths.
func (a *Agent) placeOf(ctx context.Context, l volumespec.Location) (place, error) {
	if err := checkLocation(l); err != nil {
		return place{}, err
	}
	_, parent, err := a.roots(ctx)
	if err != nil {
		return place{}, err
	}
	p := place{Location: l, parent: parent}
	if a.driver(p) == nil {
		return p, apierr.Invalid("location %s: unknown driver %q", l.ID, l.Driver)
	}
	return a.driver(p).layout(p)
}

// under returns p with its paths. Unless path is empty, it replaces the default parent, or is
// the data of an external location.
func (p place) under(path string) place {
	if path != "" && !p.External {
		p.parent, p.custom = filepath.Clean(path), true
	}
	p.dir = filepath.Join(p.parent, p.ID)
	switch {
	case path != "" && p.External:
		p.data = filepath.Clean(path)
	case p.hasImage():
		p.data = filepath.Join(p.dir, mountDir, dataDir)
	default:
		p.data = p.file(dataDir)
	}
	return p
}

func checkLocation(l volumespec.Location) error {
	switch {
	case !plainName(l.ID, "-_"):
		return apierr.Invalid("location ID %q: expected letters, digits, - and _", l.ID)
	case l.EngineName != "" && !plainName(l.EngineName, "-_."):
		return apierr.Invalid("volume name %q: expected a letter or digit, followed by letters, digits, -, _ and .", l.EngineName)
	case l.Path != "" && (!filepath.IsAbs(l.Path) || strings.Contains(l.Path+"/", "/../") || strings.ContainsAny(l.Path, "\n\x00")):
		return apierr.Invalid("path %q: expected an absolute path without ..", l.Path)
	}
	return nil
}

// plainName reports whether s is alphanumeric, with punctuation after its first character.
func plainName(s, punctuation string) bool {
	for i, c := range s {
		alphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !alphanumeric && (i == 0 || !strings.ContainsRune(punctuation, c)) {
			return false
		}
	}
	return s != "" && len(s) <= 255
}

// reach mounts and contacts the storage of a place. It blocks if a file server hangs.
func (a *Agent) reach(ctx context.Context, p place) error {
	if err := a.driver(p).attach(ctx, p); err != nil {
		return err
	}
	_, err := space(p.storage())
	// A missing local directory is left to the operation, which may not need it.
	if err == nil || errors.Is(err, fs.ErrNotExist) && (p.Driver.Local() || p.External || !p.custom) {
		return nil
	}
	return apierr.Unavailable("%s cannot be examined: %v; check that it is mounted on this node", p.storageName(), err)
}

// present reports whether the data exists, without mounting an image.
func (p place) present() bool {
	switch {
	case p.External && !p.Traits().Plain:
		info, err := os.Stat(p.data)
		return err == nil && info.IsDir()
	case p.hasImage():
		return isDir(p.dir) && exists(p.file(imageFile))
	}
	return isDir(p.dir) && isDir(p.data)
}

// missing is the error for data that is not present: ErrNotFound only if that is certain.
func (p place) missing() error {
	_, err := os.Lstat(p.data)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return apierr.Unavailable("location %s cannot be examined: %v", p.ID, p.explainDenied(err))
	case p.custom && !exists(filepath.Join(p.parent, parentMarker)), p.External && !p.Driver.Local():
		return apierr.Unavailable("%s does not exist; check that %s is mounted on this node", p.data, p.storageName())
	case err == nil && !p.present():
		return notFound("%s is not a directory, or is reached through a symbolic link", p.data)
	}
	return notFound("%s does not exist", p.data)
}

// open makes the data of a managed location accessible.
func (a *Agent) open(ctx context.Context, p place) error {
	if !p.present() {
		return p.missing()
	}
	if !p.hasImage() {
		return nil
	}
	if err := a.mountImage(ctx, p); err != nil || isDir(p.data) {
		return err
	}
	return notFound("%s does not exist", p.data)
}

// activeName returns the engine name under which a managed location is active, or "".
func (p place) activeName() string {
	name, _ := os.ReadFile(p.file(activeFile)) // an unreadable location cannot be mounted either
	return string(name)
}

// makeDir creates the directory of a location. Only root can reach the data through it.
func (p place) makeDir() error {
	if isDir(p.dir) {
		return nil
	}
	var err error
	if !p.custom {
		err = os.MkdirAll(p.parent, 0o700)
	} else if err = os.WriteFile(filepath.Join(p.parent, parentMarker), nil, 0o600); errors.Is(err, fs.ErrNotExist) {
		return apierr.Precondition("directory %s does not exist on this node; create it, or constrain the class to other nodes", p.parent)
	}
	if err == nil {
		err = makeOne(p.dir, 0o700)
	}
	if err != nil {
		return fmt.Errorf("create location %s: %w", p.ID, err)
	}
	return durable.SyncDir(filepath.Dir(p.parent))
}

func notFound(format string, args ...any) error {
	return errdefs.ErrNotFound.WithMessage(fmt.Sprintf(format, args...))
}

func ignoreNotFound(err error) error {
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}
