package assemble

import (
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"go.yaml.in/yaml/v4"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/chart/yamlnode"
	"shoal/core/tasktemplate"
)

// service is everything that Compose will merge into one service.
type service struct {
	key  string
	last definition // where additions go
	// parts are its definitions and those that they extend, in order of precedence.
	parts []definition
}

func groupServices(documents []*document) []*service {
	var all []*service
	byKey := map[string]*service{}
	for _, d := range definitions(documents, services) {
		s := byKey[d.key.Value]
		if s == nil {
			s = &service{key: d.key.Value}
			byKey[s.key], all = s, append(all, s)
		}
		s.last, s.parts = d, append(withBases(d), s.parts...)
	}
	return all
}

// withBases returns a definition and those that it extends.
func withBases(d definition) []definition {
	chain := []definition{d}
	for extended(d.value) != nil {
		d.value = yamlnode.Get(d.root, services, yamlnode.Text(extended(d.value)))
		if d.value == nil || slices.Contains(chain, d) {
			break
		}
		chain = append(chain, d)
	}
	return chain
}

// extended returns the node that names the base of a service, or nil.
func extended(service *yaml.Node) *yaml.Node {
	n := yamlnode.Get(service, "extends")
	if yamlnode.IsMapping(n) {
		return yamlnode.Get(n, "service")
	}
	return n
}

// find returns the effective value of a key, or nil, and the definition that has it.
func (s *service) find(path ...string) (*yaml.Node, definition) {
	for _, d := range s.parts {
		if n := yamlnode.Get(d.value, path...); n != nil {
			return n, d
		}
	}
	return nil, s.last
}

func (s *service) get(path ...string) *yaml.Node {
	n, _ := s.find(path...)
	return n
}

// hasNodeRole reports whether the service mounts the disks of a CSI driver, which puts it on the host network.
func (s *service) hasNodeRole() bool {
	roles := s.get("x-csi", "roles")
	return roles != nil && slices.ContainsFunc(roles.Content, func(n *yaml.Node) bool { return n.Value == string(runspec.CSINode) })
}

// networks returns the keys of the service's networks.
func (s *service) networks() []string {
	var keys []string
	for _, d := range s.parts {
		n := yamlnode.Get(d.value, networks)
		for _, item := range yamlnode.Items(n) {
			keys = append(keys, item.Value)
		}
		for key := range yamlnode.Pairs(n) {
			keys = append(keys, key.Value)
		}
	}
	if len(keys) == 0 {
		return []string{defaultNetwork}
	}
	return keys
}

// attach adds a network to the service, and returns the options of the attachment.
func (s *service) attach(network string) *yaml.Node {
	n := yamlnode.Child(s.last.value, networks)
	if n.Kind == yaml.SequenceNode {
		items := n.Content
		*n = *yamlnode.Mapping(n.Line)
		for _, item := range items {
			yamlnode.Child(n, item.Value)
		}
	}
	return yamlnode.Child(n, network)
}

// spec returns what the compose loader made of a service.
func (a *assembler) spec(s *service) *stackspec.Service {
	all := a.result.Spec.Services
	if i := slices.IndexFunc(all, func(spec stackspec.Service) bool { return spec.Name == a.release+"_"+s.key }); i >= 0 {
		return &all[i]
	}
	return nil // removed with !reset
}

// TaskTemplatesKey is the extension with which a service keeps its task templates.
const TaskTemplatesKey = "x-task-templates"

// escapeTaskTemplates keeps workers from expanding "{{" in rendered text. Hostnames and
// volume names are left alone, because braces can only be templates there.
func (a *assembler) escapeTaskTemplates(all []*service) {
	for _, s := range all {
		n, d := s.find(TaskTemplatesKey)
		if n != nil && !yamlnode.IsTrue(n) && yamlnode.Text(n) != "false" {
			a.failAt(d, n, "%s must be true or false", TaskTemplatesKey)
		}
		if yamlnode.IsTrue(n) {
			continue
		}
		for _, container := range a.containers(s) {
			a.escapeContainer(d, container)
		}
	}
}

// containers returns what a service became: a main container or a sidecar, and its pre_start hooks.
func (a *assembler) containers(s *service) (found []*swarm.ContainerSpec) {
	own := regexp.MustCompile(`^` + regexp.QuoteMeta(s.key) + `(-pre-start-\d+)?$`)
	for _, spec := range a.result.Spec.Services {
		if own.MatchString(strings.TrimPrefix(spec.Name, a.release+"_")) {
			found = append(found, spec.TaskTemplate.ContainerSpec)
		}
		if spec.Run == nil {
			continue
		}
		for _, list := range [][]runspec.Container{spec.Run.InitContainers, spec.Run.Sidecars} {
			for i := range list {
				if own.MatchString(list[i].Name) {
					found = append(found, &list[i].Spec)
				}
			}
		}
	}
	return found
}

func (a *assembler) escapeContainer(d definition, container *swarm.ContainerSpec) {
	for i, variable := range container.Env {
		name, value, ok := strings.Cut(variable, "=")
		if !ok {
			continue
		}
		value = Escape(value)
		container.Env[i] = name + "=" + value
		if _, err := (tasktemplate.Scope{}).Expand(value); err != nil {
			a.failAt(d, d.key, `variable %s contains "{{" and is too long (%v): put it in a config`, name, err)
		}
	}
	for i := range container.Mounts {
		escapeMount(&container.Mounts[i])
	}
}

func escapeMount(m *mount.Mount) {
	m.Target = Escape(m.Target)
	if m.Type == mount.TypeBind {
		m.Source = Escape(m.Source)
	}
	if o := m.VolumeOptions; o != nil {
		o.Labels = escapeValues(o.Labels)
		if o.DriverConfig != nil {
			o.DriverConfig.Options = escapeValues(o.DriverConfig.Options)
		}
	}
}

// escapeValues returns a copy, because the mounts of one volume share their maps.
func escapeValues(values map[string]string) map[string]string {
	if values == nil {
		return nil
	}
	out := make(map[string]string, len(values))
	for key, value := range values {
		out[key] = Escape(value)
	}
	return out
}

// Escape returns a Go template that expands to text.
func Escape(text string) string { return strings.ReplaceAll(text, "{{", `{{"{{"}}`) }
