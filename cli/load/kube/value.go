package kube

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	corev1 "k8s.io/api/core/v1"

	"shoal/api/runspec"
	"shoal/internal/text/redact"
)

// The kinds that hold values.
const (
	secretKind    = "Secret"
	configMapKind = "ConfigMap"
)

// values are the keys of a Secret or ConfigMap.
type values struct {
	kind, name string
	object     *object           // nil if the keys are secrets or configs that exist in the cluster
	data       map[string][]byte // the content is unknown without an object
	unknown    bool              // neither the files nor a cluster say which keys there are
}

// Data returns the keys of the Secrets or ConfigMaps in files, by their names. Later definitions take
// precedence, and hooks that Helm deletes after they have run are left out.
func Data(kind string, files ...File) map[string]map[string][]byte {
	found := map[string]map[string][]byte{}
	for _, o := range remaining(files) {
		if o.kind == kind {
			found[o.meta.Name] = dataOf(o)
		}
	}
	return found
}

func dataOf(o *object) map[string][]byte {
	data := map[string][]byte{}
	var text map[string]string
	switch v := o.value.(type) {
	case *corev1.Secret:
		maps.Copy(data, v.Data)
		text = v.StringData
	case *corev1.ConfigMap:
		maps.Copy(data, v.BinaryData)
		text = v.Data
	}
	for key, value := range text {
		data[key] = []byte(value)
	}
	return data
}

func (t *translator) noteSecret(o *object) {
	if o.kind != secretKind {
		return
	}
	data := dataOf(o)
	for _, key := range slices.Sorted(maps.Keys(data)) {
		if !redact.IsIdentifier("."+key, data[key]) {
			t.out.Secrets = append(t.out.Secrets, string(data[key]))
		}
	}
}

// findValues returns a Secret or ConfigMap. One that does not exist has no keys.
func (p *podBuilder) findValues(kind, name string) values {
	var found *object
	for _, o := range p.objects {
		switch {
		case o.kind != kind || o.meta.Name != name || o.value == nil && len(o.problems) == 0:
		case !o.hookCopy && found == nil, o.hookCopy && o.isHookFor(hookEvents(p.object)...):
			found = o
		}
	}
	if found == nil {
		return p.clusterValues(kind, name)
	}
	found.used = true
	return values{kind: kind, name: name, object: found, data: dataOf(found), unknown: found.value == nil}
}

// clusterValues returns the keys that the cluster has for a Secret or ConfigMap.
func (t *translator) clusterValues(kind, name string) values {
	v := values{kind: kind, name: name, data: map[string][]byte{}}
	if v.unknown = t.Cluster == nil; v.unknown {
		return v
	}
	var cluster *Cluster
	cluster, t.clusterErr = t.Cluster()
	existing := valueOf(cluster).Configs
	if kind == secretKind {
		existing = valueOf(cluster).Secrets
	}
	for _, full := range existing {
		if key, ok := strings.CutPrefix(full, name+"."); ok {
			v.data[key] = nil
		}
	}
	return v
}

func (v values) keys() []string { return slices.Sorted(maps.Keys(v.data)) }

// isBinary reports whether a key is in the binaryData of a ConfigMap, which is only meant for files.
func (v values) isBinary(key string) bool {
	configMap, _ := valueOf(v.object).value.(*corev1.ConfigMap)
	_, found := valueOf(configMap).BinaryData[key]
	return found
}

// require reports whether the key exists, or the object if key is empty. A missing one is
// refused unless it is optional.
func (v values) require(f field, key string, optional *bool) bool {
	_, found := v.data[key]
	if key == "" {
		found = v.object != nil || len(v.data) > 0
	}
	command, shown := map[string]string{secretKind: "secret", configMapKind: "config"}[v.kind], key
	if key == "" {
		shown = "KEY"
	}
	switch {
	case found || valueOf(optional):
	case v.object != nil && v.unknown: // already refused
	case v.object != nil:
		f.refuse("%s %s has no key %q", v.kind, v.name, key)
	case v.unknown:
		f.warn("%s %s is not in these files, so the %s %[2]s.%[4]s must exist in the cluster", v.kind, v.name, command, shown)
	default:
		f.refuse("%s %s is not in these files: add it, or run 'shoal %s create %[2]s.%[4]s FILE'", v.kind, v.name, command, shown)
	}
	return found
}

// source is where a variable or a file gets its content.
type source struct{ secret, config string }

// use makes a key available to the task. An empty value needs no source, and a cluster cannot store it.
func (p *podBuilder) use(v values, key string) source {
	name, data := v.name+"."+key, v.data[key]
	owned, kind := p.configs, "config"
	if v.kind == secretKind {
		owned, kind = p.secrets, "secret"
	}
	if v.object != nil {
		if len(data) == 0 {
			return source{}
		}
		name = p.ownedName(v.object, key, owned)
		owned[name], p.out.sources[kind+" "+name] = data, v.object
	}
	const mode = 0o444
	target := runspec.UnmountedPrefix + kind + "s/" + name
	if v.kind == secretKind {
		if !slices.ContainsFunc(p.shared.Secrets, func(r *swarm.SecretReference) bool { return r.SecretName == name }) {
			p.shared.Secrets = append(p.shared.Secrets, &swarm.SecretReference{SecretName: name, File: &swarm.SecretReferenceFileTarget{Name: target, UID: "0", GID: "0", Mode: mode}})
		}
		return source{secret: target}
	}
	if !slices.ContainsFunc(p.shared.Configs, func(r *swarm.ConfigReference) bool { return r.ConfigName == name }) {
		p.shared.Configs = append(p.shared.Configs, &swarm.ConfigReference{ConfigName: name, File: &swarm.ConfigReferenceFileTarget{Name: target, UID: "0", GID: "0", Mode: mode}})
	}
	return source{config: target}
}
