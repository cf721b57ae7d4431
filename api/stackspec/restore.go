package stackspec

import (
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
)

// RestoreFiles returns the spec with which a service rolls back from current to target. A shipped path
// keeps its source only if current mounts that path with the same content. Any other may have been edited
// on a node, so its source moves below [ShippedSource], and tasks get the copy. That also replaces the
// old tasks that still run, which see such edits.
func RestoreFiles(target, current Service) swarm.ServiceSpec {
	unchanged := shippedFiles(current)
	shipped := shippedFiles(target)
	return mapSources(target.ServiceSpec, func(m mount.Mount) string {
		file, isShipped := shipped[m.Target]
		if !isShipped || file == unchanged[m.Target] || strings.HasPrefix(m.Source, ShippedSource) {
			return m.Source
		}
		return ShippedSource + m.Source
	})
}

// RestoredFiles returns the paths that [RestoreFiles] has replaced with their copies.
func RestoredFiles(spec *swarm.ServiceSpec) (paths []string) {
	for _, m := range mountsOf(spec) {
		if source := originalSource(m); source != m.Source && !slices.Contains(paths, source) {
			paths = append(paths, source)
		}
	}
	return paths
}

// WithOriginalSources undoes [RestoreFiles].
func WithOriginalSources(spec swarm.ServiceSpec) swarm.ServiceSpec {
	return mapSources(spec, originalSource)
}

func originalSource(m mount.Mount) string {
	if rest, ok := strings.CutPrefix(m.Source, ShippedSource+"/"); ok {
		return "/" + rest
	}
	return m.Source
}

// shippedFile is a path on the nodes, and the secret with the content that it had in a deploy.
type shippedFile struct{ source, secretID string }

// shippedFiles returns the mounts that have a copy, by their targets.
func shippedFiles(s Service) map[string]shippedFile {
	if s.Run == nil {
		return nil
	}
	files := map[string]shippedFile{}
	for _, m := range mountsOf(&s.ServiceSpec) {
		if m.Type != mount.TypeBind || !m.ReadOnly {
			continue
		}
		for _, ref := range s.TaskTemplate.ContainerSpec.Secrets {
			if ref.File != nil && slices.Contains(s.Run.Binds, runspec.Bind{Target: path.Clean(m.Target), Archive: ref.File.Name}) {
				files[m.Target] = shippedFile{source: m.Source, secretID: ref.SecretID}
			}
		}
	}
	return files
}

func mountsOf(spec *swarm.ServiceSpec) []mount.Mount {
	if c := spec.TaskTemplate.ContainerSpec; c != nil {
		return c.Mounts
	}
	return nil
}

func mapSources(spec swarm.ServiceSpec, source func(mount.Mount) string) swarm.ServiceSpec {
	if len(mountsOf(&spec)) == 0 {
		return spec
	}
	c := *spec.TaskTemplate.ContainerSpec
	c.Mounts = slices.Clone(c.Mounts)
	for i, m := range c.Mounts {
		c.Mounts[i].Source = source(m)
	}
	spec.TaskTemplate.ContainerSpec = &c
	return spec
}
