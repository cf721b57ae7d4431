package main

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// store is the shared directory. It has a file for each node, and a directory for each disk with the files
// image, zone and claim, and an empty one that is named after the disk's state.
//
// A state changes by a rename, which fails if another instance was first. So there is no lock that a frozen or
// killed instance could hold, and any instance can finish an interrupted call.
type store struct{ dir string }

const claimFile = "claim"

type state string

const (
	free     state = "free"
	deleting state = "deleting"
)

func attachedTo(node string) state    { return state("attached-" + url.PathEscape(node)) }
func detachingFrom(node string) state { return state("detaching-" + url.PathEscape(node)) }

type disk struct {
	id   string
	dir  string
	zone string
	size int64
}

func (s store) path(name string) string { return filepath.Join(s.dir, url.PathEscape(name)) }

func (s store) addNode(node string) error { return os.WriteFile(s.path("node-"+node), nil, 0o600) }

func (s store) hasNode(node string) bool { return exists(s.path("node-" + node)) }

func (s store) find(id string) (disk, error) {
	if err := required("volume_id", id); err != nil {
		return disk{}, err
	}
	d := disk{id: id, dir: s.path(id)}
	info, statErr := os.Stat(d.image())
	zone, readErr := os.ReadFile(filepath.Join(d.dir, "zone"))
	if err := cmp.Or(statErr, readErr); err != nil {
		return disk{}, cmp.Or(ignoreMissing(err), status.Errorf(codes.NotFound, "disk %s does not exist", id))
	}
	d.zone = string(zone)
	d.size = info.Size()
	return d, nil
}

// create returns the disk of that name, which may have existed with other properties.
func (s store) create(name, zone string, parameters map[string]string, size int64) (disk, error) {
	id := fmt.Sprintf("disk-%.6x", sha256.Sum256([]byte(name)))
	dir, err := os.MkdirTemp(s.dir, "tmp-")
	if err != nil {
		return disk{}, err
	}
	draft := disk{dir: dir}
	err = errors.Join(
		os.WriteFile(filepath.Join(dir, "zone"), []byte(zone), 0o600),
		os.WriteFile(filepath.Join(dir, claimFile), []byte(parameters[claimKey]), 0o600),
		os.WriteFile(draft.marker(free), nil, 0o600),
		run("mkfs.xfs", "-q", "-L", parameters[labelKey], "-d", fmt.Sprintf("file,name=%s,size=%d", draft.image(), size&^0xfff)),
		os.Truncate(draft.image(), size),
	)
	if err == nil {
		err = os.Rename(dir, s.path(id))
	}
	if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return disk{}, err
	}
	return s.find(id)
}

func (s store) remove(d disk) error {
	if !d.change(free, deleting) {
		return status.Errorf(codes.FailedPrecondition, "disk %s is attached", d.id)
	}
	dir, err := os.MkdirTemp(s.dir, "tmp-")
	if err != nil {
		return err
	}
	return errors.Join(os.Rename(d.dir, filepath.Join(dir, d.id)), os.RemoveAll(dir))
}

// ids returns the sorted IDs of all disks.
func (s store) ids() ([]string, error) { return fs.Glob(os.DirFS(s.dir), "disk-*") }

func (s store) count(st state) (int64, error) {
	markers, err := fs.Glob(os.DirFS(s.dir), "disk-*/"+string(st))
	return int64(len(markers)), err
}

func (d disk) image() string { return filepath.Join(d.dir, "image") }

func (d disk) marker(st state) string { return filepath.Join(d.dir, string(st)) }

func (d disk) is(st state) bool { return exists(d.marker(st)) }

// change reports whether the disk is in the state to, now or already.
func (d disk) change(from, to state) bool {
	return os.Rename(d.marker(from), d.marker(to)) == nil || d.is(to)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
