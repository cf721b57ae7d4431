package writer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/extension"
	"shoal/internal/text/bytesize"
)

// key is what the file calls something of the cluster; name is to be written
// beside it if Load would not find it.
func (w *writer) key(name string) (key string, written bool) {
	if short, ok := strings.CutPrefix(name, w.stack+"_"); ok && short != "" {
		return short, false
	}
	return name, true
}

// external are objects that the file does not make.
func external(keys map[string]string) (t tree) {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		t.put(key, tree{{"name", keys[key]}, {"external", true}})
	}
	return t
}

func (w *writer) networks(owned []network.CreateRequest) (t tree) {
	t = external(w.outside.networks)
	for _, n := range owned {
		key, written := w.key(n.Name)
		on := tree{}
		if written {
			on.put("name", n.Name)
		}
		if n.Driver != "overlay" {
			on.add("driver", n.Driver)
		}
		on.add("driver_opts", n.Options)
		on.add("internal", n.Internal)
		on.add("attachable", n.Attachable)
		if n.EnableIPv4 != nil {
			on.put("enable_ipv4", *n.EnableIPv4)
		}
		if n.EnableIPv6 != nil {
			on.put("enable_ipv6", *n.EnableIPv6)
		}
		on.add("labels", w.without(n.Labels, ""))
		if n.IPAM != nil {
			ipam := tree{}
			ipam.add("driver", n.IPAM.Driver)
			var pools []tree
			for _, p := range n.IPAM.Config {
				pool := tree{}
				pool.add("subnet", p.Subnet)
				pool.add("ip_range", p.IPRange)
				pool.add("gateway", p.Gateway)
				pool.add("aux_addresses", p.AuxAddress)
				pools = append(pools, pool)
			}
			ipam.add("config", pools)
			on.add("ipam", ipam)
		}
		if key != DefaultNetwork || len(on) > 0 {
			t.put(key, on)
		}
	}
	return t
}

func (w *writer) configs(owned []swarm.ConfigSpec) (t tree) {
	t = external(w.outside.configs)
	for _, c := range owned {
		if !w.owned.configs[c.Name] {
			continue
		}
		key, written := w.key(c.Name)
		on := tree{}
		if written {
			on.put("name", c.Name)
		}
		on.put("content", string(c.Data))
		on.add("labels", w.without(c.Labels, ""))
		if c.Templating != nil {
			on.put("template_driver", c.Templating.Name)
		}
		t.put(key, on)
	}
	return t
}

func (w *writer) attachments(t *tree, s stackspec.Service) {
	service := strings.TrimPrefix(s.Name, w.stack+"_")
	networks, plain := tree{}, true
	for _, n := range s.TaskTemplate.Networks {
		if slices.Contains([]string{"host", "bridge", "none"}, n.Target) && len(s.TaskTemplate.Networks) == 1 {
			t.put("network_mode", n.Target)
			return
		}
		key, _ := w.key(n.Target)
		if !w.owned.networks[n.Target] {
			w.outside.networks[key] = n.Target
		}
		on := tree{}
		aliases := slices.Clone(n.Aliases)
		if i := slices.Index(aliases, service); i >= 0 {
			aliases = slices.Delete(aliases, i, i+1)
		} else {
			on.put("use_service_name_alias", false)
		}
		on.add("aliases", aliases)
		addAddresses(&on, n.Target, s.Run.StaticAddresses())
		plain = plain && key == DefaultNetwork && len(on) == 0
		networks.put(key, on)
	}
	if !plain {
		t.add("networks", networks)
	}
}

func addAddresses(on *tree, network string, addresses []runspec.Address) {
	for _, a := range addresses {
		switch {
		case a.Network != network:
		case a.IP.Is4():
			on.put("ipv4_address", a.IP.String())
		default:
			on.put("ipv6_address", a.IP.String())
		}
	}
}

// secrets declares those that services use. Only a generated one can be written without its value.
func (w *writer) secrets(owned []swarm.SecretSpec) (generated tree) {
	outside := maps.Clone(w.outside.secrets)
	for _, s := range owned {
		key, isNamed := w.key(s.Name)
		if s.Labels[stackspec.GeneratedLabel] == "" || outside[key] != s.Name {
			continue
		}
		delete(outside, key)
		on := tree{}
		if isNamed {
			on.put("name", s.Name)
		}
		on.put(extension.GenerateKey, true)
		labels := w.without(s.Labels, "")
		delete(labels, stackspec.GeneratedLabel)
		on.add("labels", labels)
		generated.put(key, on)
	}
	return append(external(outside), generated...)
}

// secretKey returns the name of a secret in the file, and declares it there.
func (w *writer) secretKey(name string) string {
	key, _ := w.key(name)
	w.outside.secrets[key] = name
	return key
}

func (w *writer) secretRefs(refs []*swarm.SecretReference) (out []tree) {
	for _, r := range refs {
		if r.File != nil && !runspec.Unmounted(r.File.Name) {
			key := w.secretKey(r.SecretName)
			out = append(out, fileTree(key, r.File.Name, r.File.UID, r.File.GID, uint32(r.File.Mode)))
		}
	}
	return out
}

func (w *writer) configKey(name string) string {
	key, _ := w.key(name)
	if !w.owned.configs[name] {
		w.outside.configs[key] = name
	}
	return key
}

func (w *writer) configRefs(refs []*swarm.ConfigReference) (out []tree) {
	for _, r := range refs {
		if r.File != nil && !runspec.Unmounted(r.File.Name) {
			key := w.configKey(r.ConfigName)
			out = append(out, fileTree(key, r.File.Name, r.File.UID, r.File.GID, uint32(r.File.Mode)))
		}
	}
	return out
}

func fileTree(key, target, uid, gid string, mode uint32) tree {
	t := tree{{"source", key}}
	t.add("target", target)
	t.add("uid", uid)
	t.add("gid", gid)
	t.put("mode", fmt.Sprintf("%04o", mode))
	return t
}

func (w *writer) mounts(all []mount.Mount, run *runspec.Spec) (out []any) {
	for _, m := range all {
		if runspec.Unmounted(m.Target) {
			continue
		}
		if run != nil && m.Type == mount.TypeBind && slices.Contains(run.Binds, runspec.Bind{Target: m.Target}) {
			out = append(out, shortBind(m))
			continue
		}
		t := tree{{"type", string(m.Type)}}
		source := m.Source
		if m.Type == mount.TypeVolume && m.Source != "" || m.Type == mount.TypeCluster && !strings.HasPrefix(m.Source, "group:") {
			source = w.volume(m)
		}
		t.add("source", source)
		t.put("target", m.Target)
		t.add("read_only", m.ReadOnly)
		t.add("consistency", string(m.Consistency))
		if b := m.BindOptions; b != nil {
			t.put("bind", bindTree(b))
		}
		if v := m.VolumeOptions; v != nil {
			options := tree{}
			options.add("nocopy", v.NoCopy)
			options.add("subpath", v.Subpath)
			t.add("volume", options)
		}
		if o := m.TmpfsOptions; o != nil {
			options := tree{}
			if o.SizeBytes != 0 {
				options.put("size", bytesize.Exact(o.SizeBytes))
			}
			options.add("mode", uint32(o.Mode))
			t.put("tmpfs", options)
		}
		out = append(out, t)
	}
	return out
}

// shortBind returns the short syntax, which creates a missing directory.
func shortBind(m mount.Mount) string {
	options := []string{"rw"}
	if m.ReadOnly {
		options[0] = "ro"
	}
	if b := m.BindOptions; b != nil && b.Propagation != "" {
		options = append(options, string(b.Propagation))
	}
	return m.Source + ":" + m.Target + ":" + strings.Join(options, ",")
}

func bindTree(b *mount.BindOptions) tree {
	t := tree{}
	t.add("propagation", string(b.Propagation))
	t.add("create_host_path", b.CreateMountpoint)
	switch {
	case b.NonRecursive:
		t.put("recursive", "disabled")
	case b.ReadOnlyNonRecursive:
		t.put("recursive", "writable")
	case b.ReadOnlyForceRecursive:
		t.put("recursive", "readonly")
	}
	return t
}

// DefaultNetwork is the key of the network that services are on which name none.
const DefaultNetwork = "default"
