package compose

import (
	"cmp"
	"maps"
	"os"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/swarm"
)

// What a cluster takes: less than this.
const (
	maxSecret = 500 << 10
	maxConfig = 1000 << 10
)

// object is a secret or a config of the file, before it is known which.
type object struct {
	path     path
	kind     string
	most     int64
	external *[]string
	types.FileObjectConfig
	isGenerated bool
}

func (c *converter) secret(key string) object {
	return object{at("secrets", key), "secret", maxSecret, &c.external.Secrets, types.FileObjectConfig(c.p.Secrets[key]), false}
}

func (c *converter) config(key string) object {
	return object{at("configs", key), "config", maxConfig, &c.external.Configs, types.FileObjectConfig(c.p.Configs[key]), false}
}

// named is what an object is called in the cluster.
func (c *converter) named(key string, o object) string {
	if bool(o.External) {
		return cmp.Or(o.Name, key)
	}
	return c.scope(key, o.Name)
}

func (c *converter) secrets() (out []swarm.SecretSpec) {
	names := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(c.p.Secrets)) {
		if c.onlyForBuilds(key) {
			continue
		}
		o := c.secret(key)
		o.isGenerated = c.isGenerated(o)
		if a, data, ok := c.object(key, o, names); ok {
			if o.isGenerated {
				c.generated = append(c.generated, a.Name)
			}
			out = append(out, swarm.SecretSpec{Annotations: a, Data: data, Templating: templating(c.p.Secrets[key].TemplateDriver)})
		}
	}
	return out
}

func (c *converter) configs() (out []swarm.ConfigSpec) {
	names := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(c.p.Configs)) {
		if a, data, ok := c.object(key, c.config(key), names); ok {
			out = append(out, swarm.ConfigSpec{Annotations: a, Data: data, Templating: templating(c.p.Configs[key].TemplateDriver)})
		}
	}
	return out
}

func templating(driver string) *swarm.Driver {
	if driver == "" {
		return nil
	}
	return &swarm.Driver{Name: driver}
}

// object reads the value of a secret or config that the stack owns.
func (c *converter) object(key string, o object, names map[string]string) (a swarm.Annotations, data []byte, ok bool) {
	const longest = 64
	a.Name = c.named(key, o)
	lookup := c.secret
	if o.kind == "config" {
		lookup = c.config
	}
	if other := names[a.Name]; other != "" && (!bool(o.External) || !bool(lookup(other).External)) {
		c.fail(o.path, "%s %s has the same name, %s: rename one", o.kind, other, a.Name)
	}
	names[a.Name] = key
	if bool(o.External) {
		return a, nil, false
	}
	if len(a.Name) > longest {
		c.fail(o.path, "name %s is longer than %d characters: shorten it", a.Name, longest)
	}
	a.Labels = c.labelled(o.Labels)
	isFromFile := o.Environment == "" && o.File != "" && c.in.rendered == nil
	if o.isGenerated || isFromFile && c.in.memory.keepsValue(a.Name, o) {
		return a, nil, true
	}
	data, ok = c.content(o)
	if isFromFile && o.kind == "secret" {
		c.in.memory.recordSecret(data)
	}
	switch {
	case !ok:
		return a, nil, false
	case int64(len(data)) >= o.most:
		c.fail(o.path, "content is %d bytes, but a %s must be smaller than %d: use an image or a volume", len(data), o.kind, o.most)
	case len(data) == 0:
		c.fail(o.path, "a %s must not be empty", o.kind)
	}
	return a, data, true
}

func (c *converter) content(o object) ([]byte, bool) {
	switch {
	case o.Environment != "":
		value, ok := c.in.lookup(o.Environment)
		if !ok {
			c.fail(o.path.next("environment"), "variable %s is not set: export it or add it to .env", o.Environment)
		}
		return []byte(value), ok
	case o.File != "":
		data, err := c.objectFile(o)
		if err != nil {
			c.fail(o.path.next("file"), "%s: %v", c.in.short(o.File), err)
		}
		return data, err == nil
	case o.kind == "config":
		return []byte(o.Content), true
	case o.Driver != "": // refused for that
		return nil, false
	}
	c.fail(o.path, "no content: set file, environment or x-generate: true, or external: true if it already exists in the cluster")
	return nil, false
}

// fileRef is how a service gets a secret or config.
type fileRef struct {
	name, target, uid, gid string
	mode                   os.FileMode
}

// refer reads one entry of a service's secrets or configs.
func (c *converter) refer(p path, r types.FileReferenceConfig, known bool, o object) (fileRef, bool) {
	if !known {
		c.failAt(p, r.Source, "undefined %s %s: declare it under top-level %ss", o.kind, r.Source, o.kind)
		return fileRef{}, false
	}
	out := fileRef{name: c.named(r.Source, o), target: cmp.Or(r.Target, r.Source), uid: cmp.Or(r.UID, "0"), gid: cmp.Or(r.GID, "0"), mode: 0o444}
	if r.Mode != nil {
		if *r.Mode < 0 || *r.Mode > 0o7777 {
			c.failAt(p, r.Source, "invalid mode %o: use file permissions such as 0440", int64(*r.Mode))
		}
		out.mode = os.FileMode(*r.Mode & 0o7777) //nolint:gosec // 12 bits
	}
	if bool(o.External) {
		*o.external = append(*o.external, out.name)
	}
	return out, true
}

func (c *converter) secretRefs(p path, refs []types.ServiceSecretConfig) []*swarm.SecretReference {
	out, targets := []*swarm.SecretReference{}, map[string]bool{}
	for _, r := range refs {
		_, known := c.p.Secrets[r.Source]
		f, ok := c.refer(p, types.FileReferenceConfig(r), known, c.secret(r.Source))
		if !ok {
			continue
		}
		c.checkTarget(p, r.Source, f.target, targets)
		out = append(out, &swarm.SecretReference{SecretName: f.name, File: &swarm.SecretReferenceFileTarget{Name: f.target, UID: f.uid, GID: f.gid, Mode: f.mode}})
	}
	slices.SortStableFunc(out, func(a, b *swarm.SecretReference) int { return cmp.Compare(a.SecretName, b.SecretName) })
	return out
}

func (c *converter) configRefs(p path, refs []types.ServiceConfigObjConfig) []*swarm.ConfigReference {
	out, targets := []*swarm.ConfigReference{}, map[string]bool{}
	for _, r := range refs {
		_, known := c.p.Configs[r.Source]
		f, ok := c.refer(p, types.FileReferenceConfig(r), known, c.config(r.Source))
		if !ok {
			continue
		}
		c.checkTarget(p, r.Source, f.target, targets)
		out = append(out, &swarm.ConfigReference{ConfigName: f.name, File: &swarm.ConfigReferenceFileTarget{Name: f.target, UID: f.uid, GID: f.gid, Mode: f.mode}})
	}
	slices.SortStableFunc(out, func(a, b *swarm.ConfigReference) int { return cmp.Compare(a.ConfigName, b.ConfigName) })
	return out
}

func (c *converter) checkTarget(p path, source, target string, seen map[string]bool) {
	if seen[target] {
		c.failAt(p, source, "duplicate target %s: change one of them", target)
	}
	seen[target] = true
}
