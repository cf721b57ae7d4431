package writer

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/extension"
	"shoal/internal/text/bytesize"
)

// features writes the extensions of the main container.
func (w *writer) features(t *tree, s stackspec.Service) {
	r, c := s.Run, s.TaskTemplate.ContainerSpec
	if r == nil {
		return
	}
	t.extend(extension.Container(&r.Features))
	variables := tree{}
	for _, v := range r.Env {
		variables = slices.DeleteFunc(variables, func(e entry) bool { return e.key == v.Name })
		if source := w.source(c, runspec.File{Secret: v.Secret, Config: v.Config, Field: v.Field}); source != nil {
			variables.put(v.Name, source)
		} else if v.Capacity == nil { // which has no key
			variables.put(v.Name, v.Value)
		}
	}
	t.add("x-environment", variables)
	t.add("x-mounts", w.taskMounts(c, r))
}

// source returns where a variable or a file gets its content, or nil if it is literal.
func (w *writer) source(c *swarm.ContainerSpec, f runspec.File) (t tree) {
	for _, r := range c.Secrets {
		if r.File != nil && r.File.Name == f.Secret {
			key := w.secretKey(r.SecretName)
			return tree{{"secret", key}}
		}
	}
	for _, r := range c.Configs {
		if r.File != nil && r.File.Name == f.Config {
			key, _ := w.key(r.ConfigName)
			if !w.owned.configs[r.ConfigName] {
				w.outside.configs[key] = r.ConfigName
			}
			return tree{{"config", key}}
		}
	}
	t.add("field", string(f.Field))
	return t
}

// taskMounts omits the mounts of bind sources, which x-mounts cannot express.
func (w *writer) taskMounts(c *swarm.ContainerSpec, r *runspec.Spec) (out []tree) {
	for _, m := range r.Mounts {
		i := slices.IndexFunc(r.Volumes, func(v runspec.Volume) bool { return v.Name == m.Volume })
		if i < 0 {
			continue
		}
		if t := w.taskVolume(c, r.Volumes[i]); t != nil {
			t.put("target", m.Target)
			t.add("subpath", m.Subpath)
			t.add("read_only", m.ReadOnly)
			out = append(out, t)
		}
	}
	return out
}

func (w *writer) taskVolume(c *swarm.ContainerSpec, v runspec.Volume) (t tree) {
	switch i := slices.IndexFunc(c.Mounts, func(m mount.Mount) bool { return m.Target == v.Mount }); {
	case v.Scratch != nil:
		t.put("scratch", v.Name)
		t.add("memory", v.Scratch.Memory)
		if v.Scratch.Size > 0 {
			t.put("size", bytesize.Exact(v.Scratch.Size))
		}
	case v.Directory != nil:
		files := tree{}
		for _, f := range v.Directory.Files {
			file := w.source(c, f)
			if file == nil {
				file.put("content", f.Content)
			}
			if f.Mode != 0 {
				file.put("mode", fmt.Sprintf("%04o", uint32(f.Mode)))
			}
			files.put(f.Path, file)
		}
		t.put("files", files)
	case i >= 0 && c.Mounts[i].Type == mount.TypeVolume:
		t.put("volume", w.volume(c.Mounts[i]))
	}
	return t
}
