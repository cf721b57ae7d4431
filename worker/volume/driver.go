package volume

import (
	"context"

	"shoal/api/volumespec"
)

// driver stores the data of locations in one way. The agent does what is common to all: it
// takes the locks, refuses to delete or overwrite live data, and copies directories.
type driver interface {
	// layout checks the parameters of a place in the default parent, and sets its paths.
	layout(p place) (place, error)
	// attach mounts the storage, or checks that it is mounted. It may block.
	attach(ctx context.Context, p place) error

	// create, activate and setAside are the steps of volumerpc.Agent with these names.
	create(ctx context.Context, p place) error
	activate(ctx context.Context, p place) (identity string, err error)
	setAside(ctx context.Context, p place) error
	// remove releases what a location has outside its directory, which the agent then deletes.
	remove(ctx context.Context, p place) error

	// verify checks that the engine name of a location leads to its data. It returns the
	// data's directory, or "" if that is not accessible before a container mounts it.
	verify(ctx context.Context, p place, create bool) (string, error)
	// source makes the data readable for a copy.
	source(ctx context.Context, p place) (source, error)
	// examine fails unless it is certain whether the data exists.
	examine(ctx context.Context, p place, s *survey) (finding, error)
	// activeAs reports whether tasks can mount a location, and returns it with the name and
	// identity that it has for them. A registered directory is never active.
	activeAs(ctx context.Context, p place, find plainFinder) (volumespec.Location, bool, error)
}

// plainFinder returns nil if the engine has no volume with that name.
type plainFinder func(ctx context.Context, name string) (*plainVolume, error)

// driver returns nil for an unknown driver, which placeOf rejects.
func (a *Agent) driver(p place) driver {
	switch p.Driver {
	case volumespec.Docker:
		return dockerDriver{a}
	case volumespec.Directory, volumespec.XFS, volumespec.Shared:
		return directoryDriver{a}
	case volumespec.Host:
		return hostDriver{directoryDriver{a}}
	case volumespec.NFS:
		return nfsDriver{directoryDriver{a}}
	case volumespec.CSI:
		return csiDriver{directoryDriver{a}}
	case volumespec.Plugin:
		return pluginDriver{a}
	}
	return nil
}
