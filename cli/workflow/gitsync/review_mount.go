package gitsync

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
	"shoal/cli/load/problem"
)

// hostPathError has paths on the nodes, which look like those in the checkout.
type hostPathError struct{ error }

// formerMounts returns the mounts of a service or, if it is new, those of the services that it may replace.
func (r review) formerMounts(service string) (mounts []mount.Mount) {
	if c := r.containerOf(service); c.Image != "" {
		return c.Mounts
	}
	for _, old := range r.undefined() {
		mounts = append(mounts, old.Mounts...)
	}
	return mounts
}

// checkWritableMounts refuses to leave data behind, unless a later commit names another place in full.
func (r review) checkWritableMounts(s stackspec.Service) error {
	mounts := s.TaskTemplate.ContainerSpec.Mounts
	for _, old := range r.formerMounts(s.Name) {
		isKept := slices.ContainsFunc(mounts, func(m mount.Mount) bool { return m.Source == old.Source })
		isShipped := slices.ContainsFunc(r.project.ShippedMounts(), func(m *mount.Mount) bool { return m.Target == old.Target })
		if old.ReadOnly || old.Source == "" || isKept || isShipped {
			continue
		}
		i := slices.IndexFunc(r.project.Gaps.Mounts, func(m problem.MountGap) bool { return m.Service == s.Name && m.Target == old.Target })
		switch {
		case i >= 0 && old.Type == mount.TypeBind:
			m := r.project.Gaps.Mounts[i]
			return fmt.Errorf("%sthe mount at %s would move from %s to %s, without its data: write %[3]s in full, "+
				"or add :ro if it has only files of the repository", strings.TrimPrefix(m.Place, r.dir+"/"), m.Target, old.Source, m.Source)
		case r.isFirst && r.containerOf(s.Name).Image != "":
			return fmt.Errorf("service %s would no longer mount %s at %s: add that mount to the files, in which a variable or an override file may have had it; %s", s.Name, old.Source, old.Target, r.ifIntended())
		}
	}
	return nil
}

// checkProvided refuses a mount of the checkout that no node will have.
func (r review) checkProvided(m problem.MountGap) error {
	isInUse := slices.ContainsFunc(r.containerOf(m.Service).Mounts, func(old mount.Mount) bool { return old.Source == m.Source })
	_, errStat := os.Stat(m.Source)
	switch {
	case m.Created && m.Unshipped == nil, !contains(r.dir, m.Source):
		return nil
	case errors.Is(m.Unshipped, fs.ErrPermission): // see treeWriter
		return fmt.Errorf("%s%s has more than a source can read: put it in an image or a volume", m.Place, m.Source)
	case m.Unshipped != nil:
		return fmt.Errorf("%s%s cannot be shipped to the nodes, because %w: put it in an image or a volume", m.Place, m.Source, m.Unshipped)
	case errors.Is(errStat, fs.ErrNotExist):
		return fmt.Errorf("%s%s is not in the commit: commit it, or remove the mount", m.Place, m.Source)
	case isInUse && !m.ReadOnly: // the nodes have created it, and the repository has gained a file in it
		return nil
	}
	return fmt.Errorf("%s%s is writable, so it is not shipped to the nodes: add :ro to its mounts, or use a named volume for data", m.Place, m.Source)
}
