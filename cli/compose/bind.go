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
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/internal/extension"
	"shoal/cli/internal/localfile"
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
		b := runspec.Bind{Target: posix.Clean(v.Target)}
		name, unshipped := c.ship(v)
		created := c.created(p, v, out.Mode.Replicated == nil)
		c.recordMount(p, v, name != "", created, unshipped)
		switch {
		case name != "":
			b.Archive = fmt.Sprintf("shoal-bind-%.4x", sha256.Sum256([]byte(b.Target)))
			spec := out.TaskTemplate.ContainerSpec
			spec.Secrets = append(spec.Secrets, &swarm.SecretReference{SecretName: name, File: &swarm.SecretReferenceFileTarget{Name: b.Archive, UID: "0", GID: "0", Mode: 0o400}})
			if always {
				nameSource(spec.Mounts, v.Target, name)
			}
		case created && unshipped == nil:
			if len(out.TaskTemplate.Placement.Constraints) == 0 && out.Mode.Replicated != nil {
				c.noteAt(p, v.Target, "%s is created empty on a node that lacks it, and its data does not follow the task: use a named volume or a placement constraint", v.Source)
			}
		default:
			c.noteUnprovided(p, v, unshipped)
			continue
		}
		out.Run = cmp.Or(out.Run, &runspec.Spec{})
		out.Run.Binds = append(out.Run.Binds, b)
	}
}

// alwaysShips reports whether the containers of the service that p is in use only the copies.
func (c *converter) alwaysShips(p path) bool {
	var top, own string
	service := at("services", c.mainOf(p.parts()[1]))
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
	case strings.HasPrefix(v.Source, c.in.dir+string(filepath.Separator)) || !c.origin.writes(v.Source):
		c.noteAt(p, v.Target, "%s is a bind mount and must exist on every node that runs a task; only relative read-only paths are shipped with the stack", v.Source)
	}
}

func (c *converter) createsExplicitly(p path, v types.ServiceVolumeConfig) bool {
	return v.Bind != nil && bool(v.Bind.CreateHostPath) && c.origin.has(p, "target", v.Target, "bind.create_host_path")
}

var (
	systemPath    = regexp.MustCompile(`^/(dev|etc|proc|run|sys|var/run)(/|$)|^/$`)
	fileExtension = regexp.MustCompile(`[^/]\.[a-zA-Z][a-zA-Z0-9]+$|/\.env$`)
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
	if info, err := os.Stat(v.Source); err == nil {
		return info.IsDir() && (global || isEmpty(v.Source))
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
func (c *converter) ship(v types.ServiceVolumeConfig) (name string, err error) {
	if !v.ReadOnly || !c.origin.relative[v.Source] {
		return "", nil
	}
	switch info, err := os.Stat(v.Source); {
	case errors.Is(err, fs.ErrNotExist), err == nil && info.IsDir() && c.written(v.Source):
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
	c.shipped = append(c.shipped, swarm.SecretSpec{Annotations: swarm.Annotations{Name: name, Labels: c.labelled(types.Labels{stackspec.BindLabel: "true"})}, Data: data})
	return name, nil
}

// ShippedMounts returns the bind mounts in p.Spec whose source is shipped with the stack.
func (p *Project) ShippedMounts() (shipped []*mount.Mount) {
	for _, s := range p.Spec.Services {
		mounts, binds := s.TaskTemplate.ContainerSpec.Mounts, cmp.Or(s.Run, &runspec.Spec{}).Binds
		for i, m := range mounts {
			if slices.ContainsFunc(binds, func(b runspec.Bind) bool { return b.Archive != "" && b.Target == posix.Clean(m.Target) }) {
				shipped = append(shipped, &mounts[i])
			}
		}
	}
	return shipped
}

var invalidInName = regexp.MustCompile(`[^a-zA-Z0-9_.-]+`)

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
