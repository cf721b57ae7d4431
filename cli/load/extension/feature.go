package extension

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
)

// Objects resolves references to the top-level objects of a file, and reports undefined ones.
type Objects interface {
	Secret(key Value) (name string)
	Config(key Value) (name string)
	Volume(key Value) mount.Mount
}

// Container declares the extensions of one container. The writer exports variables and mounts
// itself, because they refer to other objects.
func Container(f *runspec.Features) []Key {
	variable := mapping(sourceKeys()...)
	variable.Kind = "text or mapping"
	return []Key{
		key("x-probes", "Startup, readiness and liveness probes", optional(&f.Probes, Probes)),
		key("x-environment", "Variables from secrets, configs and task fields", Type{Kind: "mapping", Item: &variable}),
		key("x-expand-args", "Expand $(NAME) in the command", boolean(&f.ExpandArgs)),
		key("x-mounts", "Volumes that the containers of a task share", Type{Kind: "list", Item: new(mountType(&runspec.VolumeMount{}, &runspec.Scratch{}))}),
		key("x-non-root", "Refuse to run as root", boolean(&f.NonRoot)),
	}
}

// described declares a key that its parent reads.
func described(name, kind, help string) Key { return key(name, help, Type{Kind: kind}) }

func sourceKeys() []Key {
	return []Key{
		described("secret", "text", "A secret of the file"), described("config", "text", "A config of the file"),
		key("field", "A property of the task", taskField(new(runspec.Field))),
	}
}

func taskField(p *runspec.Field) Type {
	var words []string
	for _, field := range runspec.Fields() {
		words = append(words, string(field))
	}
	return choice(p, words...)
}

func fileKeys() []Key {
	return append(sourceKeys(), described("content", "text", "Literal content"), described("mode", "text", "Permissions in octal"))
}

func mountType(m *runspec.VolumeMount, scratch *runspec.Scratch) Type {
	return mapping(
		key("target", "Path in the container", text(&m.Target).required()),
		key("read_only", "Mount read-only", boolean(&m.ReadOnly)),
		key("subpath", "Mount only this part of the volume", text(&m.Subpath)),
		described("scratch", "text", "Name of an empty volume that lasts as long as the task"),
		key("memory", "Keep the scratch volume in memory", boolean(&scratch.Memory)),
		key("size", "Limit of a scratch volume in memory", size(&scratch.Size)),
		described("volume", "text", "A volume of the file"),
		key("files", "A directory with these files", Type{Kind: "mapping", Item: new(mapping(fileKeys()...))}),
	)
}

// Features converts the extensions of one container, and adds what they use to its task.
func Features(container Value, t TaskBuilder, objects Objects) runspec.Features {
	r := features{t, objects}
	f := runspec.Features{Env: r.environment(container.Get("x-environment"))}
	Read(Container(&f), container)
	if f.Probes != nil && *f.Probes == (runspec.Probes{}) {
		f.Probes = nil
	}
	for _, item := range container.Get("x-mounts").items() {
		f.Mounts = append(f.Mounts, r.mount(item))
	}
	return f
}

// fsGroup is a group ID, or a mapping.
func fsGroup(p **runspec.FSGroup) Type {
	var gid uint32
	var always bool
	short := integer(&gid, 0, math.MaxInt32, "must be a numeric group ID")
	long := mapping(key("gid", "Group ID", short.required()), key("always", "Change all files at every start", boolean(&always)))
	t := Type{Kind: "integer or mapping", Keys: long.Keys}
	t.read = func(v Value) {
		if _, isMapping := v.raw.(map[string]any); isMapping {
			long.read(v)
		} else {
			short.read(v)
		}
		if v.IsSet() {
			*p = &runspec.FSGroup{GID: gid, OnRootMismatch: !always}
		}
	}
	t.write = func() any {
		switch g := *p; {
		case g == nil:
			return nil
		case g.OnRootMismatch:
			return g.GID
		default:
			return []Entry{{"gid", g.GID}, {"always", true}}
		}
	}
	return t
}

type features struct {
	task    TaskBuilder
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
		taskField(&f.Field).read(m.Get("field"))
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
			f := r.source(value.Mapping(sourceKeys()))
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

func (r features) mount(m Value) (out runspec.VolumeMount) {
	var scratch runspec.Scratch
	mountType(&out, &scratch).read(m)
	out.ExpandSubpath = strings.Contains(out.Subpath, "$(")
	if out.Target != "" && !path.IsAbs(out.Target) {
		m.Get("target").Fail("must be an absolute path")
	}
	if out.Subpath != "" && !filepath.IsLocal(out.Subpath) {
		m.Get("subpath").Fail("must be a relative path inside the volume")
	}
	kind := m.oneOf("scratch", "volume", "files")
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
		m := v.Get(name).Mapping(fileKeys())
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
