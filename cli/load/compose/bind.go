package compose

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	posix "path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/extension"
	"shoal/cli/localfile"
	"shoal/internal/text/lazyregexp"
)

// maxShipped bounds the archives of a stack, which share one request with the rest of it.
const maxShipped = 2 << 20

// binds decides what a node does when it lacks the source of one of a service's bind mounts.
func (c *converter) binds(p path, s types.ServiceConfig, out *stackspec.Service) {
	always := c.alwaysShips(p)
	for _, v := range s.Volumes {
		if v.Type != types.VolumeTypeBind || c.in.rendered != nil {
			continue
		}
		c.checkReplayedMount(p, v)
		b := runspec.Bind{Target: posix.Clean(v.Target)}
		name, unshipped := c.ship(p, v)
		created := c.created(p, v, out.Mode.Replicated == nil)
		c.recordMount(p, v, name != "", created, unshipped)
		c.recordDataPath(v, created)
		switch {
		case name != "":
			b.Archive = fmt.Sprintf("shoal-bind-%.4x", sha256.Sum256([]byte(b.Target)))
			spec := out.TaskTemplate.ContainerSpec
			spec.Secrets = append(spec.Secrets, &swarm.SecretReference{SecretName: name, File: &swarm.SecretReferenceFileTarget{Name: b.Archive, UID: "0", GID: "0", Mode: 0o400}})
			if always {
				nameSource(spec.Mounts, v.Target, name)
			}
		case created && unshipped == nil:
		default:
			c.noteUnprovided(p, v, unshipped)
			continue
		}
		out.Run = cmp.Or(out.Run, &runspec.Spec{})
		out.Run.Binds = append(out.Run.Binds, b)
	}
}

// recordDataPath notes a writable directory inside the project. One outside it is there to be shared with other projects.
func (c *converter) recordDataPath(v types.ServiceVolumeConfig, created bool) {
	relative := c.in.short(v.Source)
	isKnown := slices.ContainsFunc(c.dataPaths, func(known stackspec.ProjectPath) bool { return known.Source == v.Source })
	isInside := c.origin.relative[v.Source] && relative != v.Source && relative != "." && posix.IsAbs(v.Source)
	found := c.in.memory.mount(v.Source)
	isDirectory := created || found.IsDirectory
	if !v.ReadOnly && isInside && isDirectory && !isKnown {
		c.dataPaths = append(c.dataPaths, stackspec.ProjectPath{Source: v.Source, Relative: relative, HasFiles: found.Exists && !found.IsEmpty})
	}
}

// alwaysShips reports whether the containers of the service that p is in use only the copies.
func (c *converter) alwaysShips(p path) bool {
	var top, own string
	service := c.pathOf(c.mainOf(p.parts()[1]))
	extension.Read(extension.ShippedFiles(&top), extension.New(resolver{c}, nil, c.model))
	extension.Read(extension.ShippedFiles(&own), c.value(service, modelAt(c.model, service)))
	always := cmp.Or(own, top) == extension.ShipAlways
	if always && c.in.rendered != nil {
		c.note(service, "x-shipped-files is ignored, because a chart ships no files: use configs")
	}
	return always
}

// namedSource prefixes the name of an archive while a task is assembled. Its containers share mounts
// by their sources, which must therefore differ from each other, but not between checkouts.
const namedSource = stackspec.ShippedSource + ":"

func nameSource(mounts []mount.Mount, target, archive string) {
	for i := range mounts {
		if mounts[i].Target == target {
			mounts[i].Source = namedSource + archive
		}
	}
}

// dropSourceNames completes the mounts that nameSource has changed.
func dropSourceNames(services []stackspec.Service) {
	for _, s := range services {
		mounts := s.TaskTemplate.ContainerSpec.Mounts
		for i := range mounts {
			if strings.HasPrefix(mounts[i].Source, namedSource) {
				mounts[i].Source = stackspec.ShippedSource
			}
		}
	}
}

func (c *converter) noteUnprovided(p path, v types.ServiceVolumeConfig, unshipped error) {
	switch {
	case unshipped != nil:
		c.noteAt(p, v.Target, "%s must exist on every node that runs a task; it is not shipped with the stack because %v", v.Source, unshipped)
	case c.createsExplicitly(p, v):
	case c.isWritableFile(v):
		c.failAt(p, v.Target, "%s is a file, which is shipped to the nodes only if it is read-only: add :ro, or write its path on the node in full; to have it backed up, mount its directory instead", c.in.short(v.Source))
	case strings.HasPrefix(v.Source, c.in.dir+string(filepath.Separator)) || !c.origin.writes(v.Source):
		c.noteAt(p, v.Target, "%s is a bind mount and must exist on every node that runs a task; only relative read-only paths are shipped with the stack", v.Source)
	}
}

// isWritableFile reports whether a service writes to a file of the checkout.
func (c *converter) isWritableFile(v types.ServiceVolumeConfig) bool {
	if v.ReadOnly || !c.origin.relative[v.Source] {
		return false
	}
	found := c.in.memory.mount(v.Source)
	return found.Exists && !found.IsDirectory
}

func (c *converter) createsExplicitly(p path, v types.ServiceVolumeConfig) bool {
	return v.Bind != nil && bool(v.Bind.CreateHostPath) && c.origin.has(p, "target", v.Target, "bind.create_host_path")
}

var (
	systemPath    = lazyregexp.New(`^/(dev|etc|proc|run|sys|var/run)(/|$)|^/$`)
	fileExtension = lazyregexp.New(`[^/]\.[a-zA-Z][a-zA-Z0-9]+$|/\.env$`)
)

// created reports whether the short syntax asks for a missing source to be created.
// Unlike Compose, it does not for what is probably a file, belongs to the host, or would
// stay empty because nothing can write to it. A replica goes to the data that is already here.
func (c *converter) created(p path, v types.ServiceVolumeConfig, global bool) bool {
	if v.Bind == nil || !bool(v.Bind.CreateHostPath) || c.origin.has(p, "target", v.Target, "bind") {
		return false
	}
	relative := c.origin.relative[v.Source]
	if !relative && systemPath.MatchString(v.Source) || v.ReadOnly && !c.written(v.Source) {
		return false
	}
	if found := c.in.memory.mount(v.Source); found.Exists {
		return found.IsDirectory && (global || found.IsEmpty)
	}
	return !fileExtension.MatchString(v.Source) && !fileExtension.MatchString(v.Target)
}

func isEmpty(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false // a database's directory is often private
	}
	defer f.Close()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// writable reports whether a service can write to a bind mount whose source matches.
func (c *converter) writable(matches func(source string) bool) bool {
	for _, s := range c.p.Services {
		if slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool {
			return v.Type == types.VolumeTypeBind && !v.ReadOnly && matches(v.Source)
		}) {
			return true
		}
	}
	return false
}

// written reports whether a directory holds the data of a service.
func (c *converter) written(dir string) bool {
	return c.writable(func(source string) bool { return within(dir, source) })
}

func within(name, dir string) bool {
	rel, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(rel)
}

// ship adds the source of a relative read-only bind mount to the stack as a secret, and
// returns its name. The error says why a source with content is not shipped.
func (c *converter) ship(p path, v types.ServiceVolumeConfig) (name string, err error) {
	if !v.ReadOnly || !c.origin.relative[v.Source] {
		return "", nil
	}
	found := c.in.memory.mount(v.Source)
	_, errStat := c.in.memory.stat(v.Source)
	switch {
	case c.in.memory.replays:
		return c.keepShipped(found.Archive), nil
	case errors.Is(errStat, fs.ErrNotExist), found.IsDirectory && c.written(v.Source):
		return "", nil
	case c.writable(func(source string) bool { return within(source, v.Source) }):
		return "", errors.New("a service writes to it")
	}
	name, total := c.archiveName(v.Source), 0
	for _, s := range c.shipped {
		if total += len(s.Data); s.Name == name {
			return name, nil
		}
	}
	data, err := localfile.Archive(v.Source, runspec.ArchiveRoot, maxSecret)
	if err != nil {
		return "", err
	}
	if total+len(data) > maxShipped {
		return "", fmt.Errorf("the shipped files would exceed %d MiB in total", maxShipped>>20)
	}
	c.addShipped(name, data)
	c.archives = append(c.archives, shippedArchive{path: p, source: v.Source, target: v.Target, data: data})
	found.Archive = name
	c.in.memory.mounts[v.Source] = found
	return name, nil
}

func (c *converter) addShipped(name string, data []byte) {
	c.shipped = append(c.shipped, swarm.SecretSpec{Name: name, Labels: c.labelled(types.Labels{stackspec.BindLabel: "true"}), Data: data})
}

// keepShipped has the stack keep an archive, unless name is "".
func (c *converter) keepShipped(name string) string {
	if m := &c.in.memory; name != "" && !slices.Contains(m.unchanged, name) {
		m.unchanged = append(m.unchanged, name)
		c.addShipped(name, nil)
	}
	return name
}

// ShippedMounts returns those of p.Spec.
func (p *Project) ShippedMounts() []*mount.Mount { return ShippedMounts(&p.Spec) }

// ShippedMounts returns the bind mounts in spec whose source is shipped with the stack.
func ShippedMounts(spec *stackspec.Spec) (shipped []*mount.Mount) {
	for _, s := range spec.Services {
		mounts, binds := s.TaskTemplate.ContainerSpec.Mounts, cmp.Or(s.Run, &runspec.Spec{}).Binds
		for i, m := range mounts {
			if slices.ContainsFunc(binds, func(b runspec.Bind) bool { return b.Archive != "" && b.Target == posix.Clean(m.Target) }) {
				shipped = append(shipped, &mounts[i])
			}
		}
	}
	return shipped
}

var invalidInName = lazyregexp.New(`[^a-zA-Z0-9_.-]+`)

// archiveName is the same wherever the project is checked out.
func (c *converter) archiveName(source string) string {
	rel := filepath.ToSlash(c.in.short(source))
	readable := c.stack + "_bind-" + invalidInName.ReplaceAllString(posix.Base(rel), "-")
	return fmt.Sprintf("%.55s-%.4x", readable, sha256.Sum256([]byte(c.stack+"/"+rel)))
}

// relativeBinds records the sources of a service's bind mounts that are written as relative paths.
func (o *origin) relativeBinds(service map[string]any, dir string) {
	for _, entry := range list(service["volumes"]) {
		long, _ := entry.(map[string]any)
		source, _ := long["source"].(string)
		if short, ok := entry.(string); ok {
			source, _ = BindSource(short)
		}
		if strings.HasPrefix(source, ".") {
			o.relative[absolute(dir, source)] = true
		}
	}
}
