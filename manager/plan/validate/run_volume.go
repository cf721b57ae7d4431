package validate

import (
	"fmt"
	"math"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

const (
	maxTaskVolumes  = 128
	maxVolumeMounts = 256  // of one container
	maxTaskFiles    = 2000 // in all directories
	maxInlineBytes  = 256 << 10
	maxPathBytes    = 1024
)

// taskParts is what the containers of a task can refer to.
type taskParts struct {
	run    *runspec.Spec
	main   *swarm.ContainerSpec
	values map[string]query.ValueKind // by path in the container
}

func newTaskParts(r *runspec.Spec, main *swarm.ContainerSpec) (taskParts, error) {
	p := taskParts{run: r, main: main, values: map[string]query.ValueKind{}}
	targets, err := fileTargets(main)
	for _, t := range targets {
		p.values[t.path()] = t.kind
	}
	return p, err
}

// checkSource checks where the content of a file or the value of a variable comes from.
func (p taskParts) checkSource(field, literal string, f runspec.File) error {
	has := func(kind query.ValueKind, target string) bool {
		return target == "" || p.values[fileTarget{kind: kind, name: target}.path()] == kind
	}
	switch {
	case countSet(f.Content != "", f.Secret != "", f.Config != "", f.Field != "") > 1:
		return apierr.RPCInvalid("invalid %s: set at most one of %s, Secret, Config and Field", field, literal)
	case !has(query.SecretValue, f.Secret):
		return apierr.RPCInvalid("invalid %s.Secret %q: the service has no secret with that target; add it to ContainerSpec.Secrets", field, shortened(f.Secret))
	case !has(query.ConfigValue, f.Config):
		return apierr.RPCInvalid("invalid %s.Config %q: the service has no config with that target; add it to ContainerSpec.Configs", field, shortened(f.Config))
	case f.Field != "" && !slices.Contains(runspec.Fields(), f.Field):
		return apierr.RPCInvalid("invalid %s.Field %q: allowed values are %q", field, shortened(string(f.Field)), runspec.Fields())
	}
	return nil
}

func countSet(conditions ...bool) int {
	return len(slices.DeleteFunc(conditions, func(set bool) bool { return !set }))
}

func (p taskParts) checkVolumes() error {
	names, files, inline := map[string]bool{}, 0, 0
	for i, v := range p.run.Volumes {
		field := fmt.Sprintf("Run.Volumes[%d]", i)
		if v.Name == "" || !isVolumeName(v.Name+"x") || len(v.Name) > maxVolumeName || names[v.Name] {
			return apierr.RPCInvalid("invalid %s.Name %q: use a unique name of letters, digits, '_', '.' and '-'", field, shortened(v.Name))
		}
		names[v.Name] = true
		if err := p.checkVolume(field, v); err != nil {
			return err
		}
		if v.Directory == nil {
			continue
		}
		files += len(v.Directory.Files)
		for _, f := range v.Directory.Files {
			inline += len(f.Content)
		}
	}
	switch g := p.run.FSGroup; {
	case len(names) > maxTaskVolumes || files > maxTaskFiles:
		return apierr.RPCInvalid("invalid Run.Volumes: use at most %d volumes and %d files", maxTaskVolumes, maxTaskFiles)
	case inline > maxInlineBytes:
		return apierr.RPCInvalid("invalid Run.Volumes: the files have more than 256 KiB of Content; use configs")
	case g != nil && g.GID > math.MaxInt32:
		return apierr.RPCInvalid("invalid Run.FSGroup.GID %d: use 0 to %d", g.GID, math.MaxInt32)
	}
	return nil
}

func (p taskParts) checkVolume(field string, v runspec.Volume) error {
	switch {
	case countSet(v.Mount != "", v.Scratch != nil, v.Directory != nil) != 1:
		return apierr.RPCInvalid("invalid %s: set exactly one of Mount, Scratch and Directory", field)
	case v.Directory != nil:
		return p.checkFiles(field+".Directory", v.Directory.Files)
	case v.Scratch != nil && (v.Scratch.Size < 0 || v.Scratch.Size > 0 && !v.Scratch.Memory):
		return apierr.RPCInvalid("invalid %s.Scratch.Size %d: only a volume with Memory has a size, which must be positive", field, v.Scratch.Size)
	case v.Scratch != nil:
		return nil
	}
	i := slices.IndexFunc(p.main.Mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == path.Clean(v.Mount) })
	switch {
	case i < 0:
		return apierr.RPCInvalid("invalid %s.Mount %q: the service has no mount with that target; add it to ContainerSpec.Mounts", field, shortened(v.Mount))
	case p.main.Mounts[i].Source == "":
		return apierr.RPCInvalid("invalid %s.Mount %q: a tmpfs or an anonymous volume cannot be shared; use Scratch", field, v.Mount)
	}
	return nil
}

// isInnerPath reports whether name is relative, and stays in its directory at every step.
func isInnerPath(name string) bool {
	return filepath.IsLocal(name) && len(name) <= maxPathBytes && !strings.ContainsRune(name, 0) && !slices.Contains(strings.Split(name, "/"), "..")
}

func (p taskParts) checkFiles(field string, files []runspec.File) error {
	isFile := map[string]bool{".": false} // false: a directory
	for i, f := range files {
		field, name := fmt.Sprintf("%s.Files[%d]", field, i), path.Clean(f.Path)
		if !isInnerPath(f.Path) {
			return apierr.RPCInvalid("invalid %s.Path %q: use a relative path without ..", field, shortened(f.Path))
		}
		_, taken := isFile[name]
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			taken, isFile[dir] = taken || isFile[dir], false
		}
		isFile[name] = true
		switch {
		case taken:
			return apierr.RPCInvalid("invalid %s.Path %q: it conflicts with another file or directory", field, f.Path)
		case f.Mode > 0o777:
			return apierr.RPCInvalid("invalid %s.Mode %o: use 0 to 777 in octal", field, uint32(f.Mode))
		}
		if err := p.checkSource(field, "Content", f); err != nil {
			return err
		}
	}
	return nil
}

func (p taskParts) checkMounts(field string, mounts []runspec.VolumeMount, c *swarm.ContainerSpec, tmpfs map[string]string) error {
	if len(mounts) > maxVolumeMounts {
		return apierr.RPCInvalid("invalid %s.Mounts: use at most %d", field, maxVolumeMounts)
	}
	taken := map[string]bool{}
	for _, m := range c.Mounts {
		taken[path.Clean(m.Target)] = true
	}
	for target := range tmpfs {
		taken[path.Clean(target)] = true
	}
	for i, m := range mounts {
		field, target := fmt.Sprintf("%s.Mounts[%d]", field, i), path.Clean(m.Target)
		switch {
		case !slices.ContainsFunc(p.run.Volumes, func(v runspec.Volume) bool { return v.Name == m.Volume }):
			return apierr.RPCInvalid("invalid %s.Volume %q: add it to Run.Volumes", field, shortened(m.Volume))
		case !path.IsAbs(target) || !isInnerPath(target[1:]) || runspec.Unmounted(target+"/"):
			return apierr.RPCInvalid("invalid %s.Target %q: use an absolute path other than /, outside %s", field, shortened(m.Target), runspec.UnmountedPrefix)
		case taken[target] || c == p.main && p.values[target] != "":
			return apierr.RPCInvalid("duplicate mount point: %s (%s)", target, field)
		case m.Subpath != "" && !isInnerPath(m.Subpath):
			return apierr.RPCInvalid("invalid %s.Subpath %q: use a relative path without ..", field, shortened(m.Subpath))
		}
		taken[target] = true
	}
	return nil
}
