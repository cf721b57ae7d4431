// Package imagevolume relates the VOLUME instructions of an image to the named mounts of a container.
//
// The engine mounts an anonymous volume at each VOLUME that has no mount with exactly that target. Below
// a named mount, that takes data out of the named volume. A mount at exactly that target gets the data that
// the previous container had there.
package imagevolume

import (
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
)

// Label has the Layout of a container as JSON. Containers of version 1.0 and earlier lack it.
const Label = "shoal.image-volumes"

// Layout is how the image volumes of a container were mounted.
type Layout struct {
	Overlaps []Overlap `json:"overlaps"`
	// Anonymous are the paths at which it has tracked anonymous volumes.
	Anonymous []string `json:"anonymous,omitempty"`
	// Pinned means that the kept directories are bind mounts, because the engine had no subpaths.
	Pinned bool `json:"pinned,omitempty"`
}

// Overlap is a VOLUME at or below a named mount.
type Overlap struct {
	Path       string `json:"path"`
	Target     string `json:"target"` // of the mount
	EngineName string `json:"volume"`
	Subpath    string `json:"subpath,omitempty"`
	ReadOnly   bool   `json:"readOnly,omitempty"`
	// Kept means that the container has Dir of the named volume at Path.
	Kept bool `json:"kept,omitempty"`
}

// IsBelow reports whether the VOLUME is inside the mount.
func (o Overlap) IsBelow() bool { return contains(o.Target, o.Path) }

// Dir returns the directory of the named volume that corresponds to Path.
func (o Overlap) Dir() string {
	if !o.IsBelow() {
		return path.Clean(o.Subpath)
	}
	return path.Join(o.Subpath, o.Path[len(o.Target)+1:])
}

func contains(parent, child string) bool { return strings.HasPrefix(child, parent+"/") }

// Find returns the overlaps of an image's paths with the named ones among mounts, parents first.
// Any other mount of host at a path, or between it and a named mount, is the user's choice.
func Find(paths []string, mounts []mount.Mount, host *container.HostConfig) (found []Overlap) {
	named := namedMounts(mounts)
	targets := targetsOf(host)
	for _, p := range slices.Sorted(slices.Values(paths)) {
		p = path.Join("/", p)
		nearest := p
		for nearest != "/" && !targets[nearest] {
			nearest = path.Dir(nearest)
		}
		if i := slices.IndexFunc(named, func(o Overlap) bool { return o.Target == nearest }); i >= 0 {
			o := named[i]
			o.Path = p
			found = append(found, o)
		}
	}
	return found
}

func namedMounts(mounts []mount.Mount) (named []Overlap) {
	for _, m := range mounts {
		if m.Type != mount.TypeVolume || m.Source == "" {
			continue
		}
		o := Overlap{Target: path.Clean(m.Target), EngineName: m.Source, ReadOnly: m.ReadOnly}
		if m.VolumeOptions != nil {
			o.Subpath = m.VolumeOptions.Subpath
		}
		named = append(named, o)
	}
	return named
}

func targetsOf(host *container.HostConfig) map[string]bool {
	targets := map[string]bool{}
	for target := range host.Tmpfs {
		targets[path.Clean(target)] = true
	}
	for _, bind := range host.Binds {
		_, rest, _ := strings.Cut(bind, ":")
		target, _, _ := strings.Cut(rest, ":")
		targets[path.Clean(target)] = true
	}
	for _, m := range host.Mounts {
		targets[path.Clean(m.Target)] = true
	}
	return targets
}

// String returns the value of Label.
func (l Layout) String() string {
	data, _ := json.Marshal(l) // it has only strings and booleans
	return string(data)
}

// LayoutOf reads the labels of a container.
func LayoutOf(labels map[string]string) (l Layout, found bool) {
	err := json.Unmarshal([]byte(labels[Label]), &l)
	return l, err == nil
}
