package extension

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/cli/compose/internal/task"
	"shoal/cli/option"
)

// Objects resolves references to the top-level objects of a file, and reports undefined ones.
type Objects interface {
	Secret(key Value) (name string)
	Config(key Value) (name string)
	Volume(key Value) mount.Mount
}

// FeatureKeys are the extensions that [Features] reads.
func FeatureKeys() []string {
	return []string{"x-probes", "x-environment", "x-expand-args", "x-mounts", "x-non-root"}
}

// Features converts the extensions of one container, and adds what they use to its task.
func Features(container Value, t task.Task, objects Objects) runspec.Features {
	r := features{t, objects}
	f := runspec.Features{
		Probes: Probes(container.Get("x-probes")), Env: r.environment(container.Get("x-environment")),
		ExpandArgs: container.Get("x-expand-args").Bool(), NonRoot: container.Get("x-non-root").Bool(),
	}
	for _, item := range container.Get("x-mounts").items() {
		f.Mounts = append(f.Mounts, r.mount(item.Mapping("target", "read_only", "subpath", "scratch", "memory", "size", "volume", "files")))
	}
	return f
}

// FSGroup converts x-fs-group: a group ID, or a mapping.
func FSGroup(v Value) *runspec.FSGroup {
	if !v.IsSet() {
		return nil
	}
	g := &runspec.FSGroup{OnRootMismatch: true}
	if _, long := v.raw.(map[string]any); long {
		g.OnRootMismatch = !v.Mapping("gid", "always").Get("always").Bool()
		v = v.Get("gid").required()
	}
	g.GID = parsed(v, func(text string) (uint32, error) {
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return 0, errors.New("must be a numeric group ID")
		}
		return uint32(n), nil
	})
	return g
}

type features struct {
	task    task.Task
	objects Objects
}

// source reads a mapping that says where a variable or a file gets its content.
func (r features) source(m Value) (f runspec.File) {
	switch m.oneOf("secret", "config", "field") {
	case "secret":
		f.Secret = r.task.UseSecret(r.objects.Secret(m.Get("secret")))
	case "config":
		f.Config = r.task.UseConfig(r.objects.Config(m.Get("config")))
	case "field":
		var fields []string
		for _, field := range runspec.Fields() {
			fields = append(fields, string(field))
		}
		f.Field = runspec.Field(m.Get("field").Choice(fields...))
	}
	return f
}

// environment orders the variables so that each follows those that it refers to.
func (r features) environment(v Value) (ordered []runspec.EnvVar) {
	var rest []runspec.EnvVar
	for _, name := range v.names("{PASSWORD: {secret: password}}") {
		e := runspec.EnvVar{Name: name}
		switch value := v.Get(name); value.raw.(type) {
		case map[string]any:
			f := r.source(value.Mapping("secret", "config", "field"))
			e.Secret, e.Config, e.Field = f.Secret, f.Config, f.Field
		case string:
			e.Value = fmt.Sprint(value.raw)
		default:
			e.Value = value.required().Text()
		}
		rest = append(rest, e)
	}
	for len(rest) > 0 {
		i := slices.IndexFunc(rest, func(e runspec.EnvVar) bool {
			return !slices.ContainsFunc(rest, func(o runspec.EnvVar) bool { return o.Name != e.Name && strings.Contains(e.Value, "$("+o.Name+")") })
		})
		if i < 0 {
			v.Get(rest[0].Name).Fail("the variables refer to each other in a cycle: remove a reference")
			return ordered
		}
		ordered, rest = append(ordered, rest[i]), slices.Delete(rest, i, i+1)
	}
	return ordered
}

func (r features) mount(m Value) runspec.VolumeMount {
	out := runspec.VolumeMount{Target: m.Get("target").required().Text(), Subpath: m.Get("subpath").Text(), ReadOnly: m.Get("read_only").Bool()}
	out.ExpandSubpath = strings.Contains(out.Subpath, "$(")
	if out.Target != "" && !path.IsAbs(out.Target) {
		m.Get("target").Fail("must be an absolute path")
	}
	if out.Subpath != "" && !filepath.IsLocal(out.Subpath) {
		m.Get("subpath").Fail("must be a relative path inside the volume")
	}
	kind := m.oneOf("scratch", "volume", "files")
	scratch := runspec.Scratch{Memory: m.Get("memory").Bool(), Size: parsed(m.Get("size"), option.VolumeSize)}
	if scratch != (runspec.Scratch{}) && (kind != "scratch" || !scratch.Memory) {
		m.Fail("memory applies only to scratch, and size only with memory: true")
	}
	switch kind {
	case "scratch":
		var err error
		if out.Volume, err = r.task.UseScratch(m.Get("scratch").Text(), scratch); err != nil {
			m.Fail("%v", err)
		}
	case "volume":
		source := r.objects.Volume(m.Get("volume"))
		source.ReadOnly = out.ReadOnly
		out.Volume = r.task.UseMount(source)
	case "files":
		out.Volume = r.task.UseFiles(r.files(m.Get("files")))
	}
	return out
}

func (r features) files(v Value) (files []runspec.File) {
	for _, name := range v.names("{app.conf: {config: app}}") {
		m := v.Get(name).Mapping("secret", "config", "field", "content", "mode")
		f := runspec.File{}
		if content := m.Get("content"); content.IsSet() && m.oneOf("secret", "config", "field", "content") != "" {
			f.Content = fmt.Sprint(content.raw)
		} else {
			f = r.source(m)
		}
		if f.Path, f.Mode = name, fileMode(m.Get("mode")); !filepath.IsLocal(name) {
			m.Fail("must be a relative path inside the directory")
		}
		files = append(files, f)
	}
	return files
}

// fileMode reads a number, which YAML has already converted, or a string in octal.
func fileMode(v Value) os.FileMode {
	base := 10
	if _, ok := v.raw.(string); ok {
		base = 8
	}
	return parsed(v, func(text string) (os.FileMode, error) {
		n, err := strconv.ParseUint(strings.TrimPrefix(text, "0o"), base, 9)
		if err != nil {
			return 0, errors.New("use file permissions in octal, such as 0440")
		}
		return os.FileMode(n), nil
	})
}
