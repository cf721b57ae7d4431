package assemble

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/api/ingress"
	"shoal/cli/load/chart/yamlnode"
	"shoal/internal/text/keyvalue"
)

const defaultNetwork = "default"

// Key returns the key in the stack of an object that the chart defines.
func (c *Chart) Key(key string) string {
	for ; c != nil; c = c.Parent {
		key = c.aliased(key)
	}
	return key
}

// aliased applies the chart's own alias. The result depends on nothing but the key and
// the alias, because a volume that changed its name would lose its data.
func (c *Chart) aliased(key string) string {
	switch {
	case c.Alias == "", key == c.Alias, strings.HasPrefix(key, c.Alias+"-"), strings.HasPrefix(key, c.Alias+"_"):
		return key
	case key == c.Name:
		return c.Alias
	}
	return c.Alias + "-" + key
}

// renames maps old keys to new keys.
type renames map[string]string

func (r renames) of(key string) string { return cmp.Or(r[key], key) }

// apply renames a reference. Keys that the subchart does not define belong to other charts.
func (r renames) apply(n *yaml.Node) {
	if key, ok := r[yamlnode.Text(n)]; ok {
		n.Value = key
	}
}

// applyPrefix renames the part of a reference before the first colon.
func (r renames) applyPrefix(n *yaml.Node) {
	old, _, _ := strings.Cut(yamlnode.Text(n), ":")
	if key, ok := r[old]; ok {
		n.Value = key + n.Value[len(old):]
	}
}

// applyAll renames the items of a list, or the keys of a mapping.
func (r renames) applyAll(n *yaml.Node) {
	for _, item := range yamlnode.Items(n) {
		r.apply(item)
	}
	for key := range yamlnode.Pairs(n) {
		r.apply(key)
	}
}

// applyAlias renames the objects of an aliased chart, including those of its subcharts.
func (a *assembler) applyAlias(c *Chart, documents []*document) []*document {
	renamed := map[string]renames{}
	for _, section := range sections() {
		renamed[section] = a.renameSection(c, definitions(documents, section))
	}
	shared := definitions(documents, routeOptions)
	renamed[routeOptions] = a.renameSection(c, shared)
	for _, options := range shared {
		renameInRoute(options.value, renamed)
	}
	for _, service := range definitions(documents, services) {
		renameReferences(service.value, renamed)
	}
	return a.keepServiceNames(c, documents, renamed[services])
}

func (a *assembler) renameSection(c *Chart, all []definition) renames {
	renamed, origins := renames{}, map[string]string{}
	for _, d := range all {
		old, key := d.key.Value, c.aliased(d.key.Value)
		if d.section == networks && old == defaultNetwork {
			continue
		}
		if other, ok := origins[key]; ok && other != old {
			a.failAt(d, d.key, "with the alias %s, this key and %s both become %s: rename one, or choose another alias", c.Alias, other, key)
		}
		if d.section != services && d.external() && d.name() == "" {
			yamlnode.Set(d.value, "name", yamlnode.String(old, d.key.Line))
		}
		renamed[old], origins[key] = key, old
		*d.key = *yamlnode.String(key, d.key.Line)
	}
	return renamed
}

func renameReferences(service *yaml.Node, renamed map[string]renames) {
	renamed[services].applyAll(yamlnode.Get(service, "depends_on"))
	renamed[services].apply(extended(service))
	renamed[networks].applyAll(yamlnode.Get(service, networks))
	for _, link := range yamlnode.Items(yamlnode.Get(service, "links")) {
		renamed[services].applyPrefix(link)
	}
	for _, mount := range yamlnode.Items(yamlnode.Get(service, volumes)) {
		renamed[volumes].applyPrefix(mount)
		renamed[volumes].apply(yamlnode.Get(mount, "source"))
	}
	for _, section := range []string{Secrets, Configs} {
		for _, ref := range yamlnode.Items(yamlnode.Get(service, section)) {
			renameFile(ref, renamed[section])
		}
	}
	renameExtensions(service, renamed)
	routes := yamlnode.Get(service, "x-route")
	for _, route := range slices.Compact(append([]*yaml.Node{routes}, yamlnode.Items(routes)...)) { // one, or a list
		renameInRoute(route, renamed)
	}
	for _, hook := range yamlnode.Items(yamlnode.Get(service, "pre_start")) {
		renameReferences(hook, renamed)
	}
	for _, policy := range []*yaml.Node{yamlnode.Get(service, "x-autoscale"), yamlnode.Get(service, "deploy", "x-autoscale")} {
		if policy != nil {
			yamlnode.Walk(policy, func(n *yaml.Node) { renamed[Secrets].apply(yamlnode.Get(n, "secret")) })
		}
	}
}

// renameExtensions renames the references of sidecars, variables, task volumes, affinities and network policies.
func renameExtensions(service *yaml.Node, renamed map[string]renames) {
	mode := yamlnode.Get(service, "network_mode")
	if old, ok := strings.CutPrefix(yamlnode.Text(mode), "service:"); ok && renamed[services][old] != "" {
		mode.Value = "service:" + renamed[services][old]
	}
	renameSources := func(entries *yaml.Node) {
		for _, source := range yamlnode.Pairs(entries) {
			renamed[Secrets].apply(yamlnode.Get(source, "secret"))
			renamed[Configs].apply(yamlnode.Get(source, "config"))
		}
	}
	renameSources(yamlnode.Get(service, "x-environment"))
	for _, mount := range yamlnode.Items(yamlnode.Get(service, "x-mounts")) {
		renamed[volumes].apply(yamlnode.Get(mount, "volume"))
		renameSources(yamlnode.Get(mount, "files"))
	}
	for _, rule := range yamlnode.Items(yamlnode.Get(service, "deploy", "placement", "x-affinity")) {
		renamed[services].applyAll(yamlnode.Get(rule, "near"))
		renamed[services].applyAll(yamlnode.Get(rule, "apart"))
	}
	for _, direction := range []string{"x-allow", "x-allow-egress"} {
		for _, rule := range yamlnode.Items(yamlnode.Get(service, direction)) {
			renamed[services].apply(yamlnode.Get(rule, "service"))
		}
	}
}

const routeOptions = "x-route-options"

// renameInRoute takes a route or shared options, as text or as a mapping.
func renameInRoute(route *yaml.Node, renamed map[string]renames) {
	renamed[Secrets].apply(yamlnode.Get(route, "tls", "secret"))
	for key, value := range yamlnode.Pairs(route) {
		oneOrMore := append([]*yaml.Node{value}, yamlnode.Items(value)...)
		switch keyvalue.Key(key.Value) {
		case "tls_secret", "key_secret", "basic_auth", "client_ca":
			renamed[Secrets].apply(value)
		case "forward_auth":
			renamed[services].apply(yamlnode.Get(value, "service"))
			if auth, err := ingress.ParseAuthService(yamlnode.Text(value)); err == nil {
				value.Value = renamed[services].of(auth.Service) + value.Value[len(auth.Service):]
			}
		case "use":
			for _, name := range oneOrMore {
				renamed[routeOptions].apply(name)
			}
		case "error_pages":
			for _, config := range yamlnode.Pairs(value) {
				oneOrMore = append(oneOrMore, config)
			}
			for _, page := range oneOrMore {
				start := strings.Index(page.Value, ":") + 1
				page.Value = page.Value[:start] + renamed[Configs].of(page.Value[start:])
			}
		}
	}
	r, err := ingress.Parse(yamlnode.Text(route))
	if shared, errShared := ingress.ParseShared("any", yamlnode.Text(route)); errShared == nil {
		r = shared.Options
	} else if err != nil {
		return
	}
	r.MapSecrets(renamed[Secrets].of)
	r.MapConfigs(renamed[Configs].of)
	r.ForwardAuth.Service = renamed[services].of(r.ForwardAuth.Service)
	for i, name := range r.Use {
		r.Use[i] = renamed[routeOptions].of(name)
	}
	route.Value = r.String()
}

// renameFile renames a reference to a secret or config, but keeps its path in the container.
func renameFile(ref *yaml.Node, renamed renames) {
	if yamlnode.IsScalar(ref) {
		source := *ref
		*ref = *yamlnode.Mapping(ref.Line)
		yamlnode.Set(ref, "source", &source)
	}
	source := yamlnode.Get(ref, "source")
	if yamlnode.IsScalar(source) && yamlnode.Get(ref, "target") == nil {
		yamlnode.Set(ref, "target", yamlnode.String(source.Value, source.Line))
	}
	renamed.apply(source)
}

// keepServiceNames lets the renamed services of a chart reach each other by their original
// names. These become aliases on the chart's own networks. Other instances would use the
// same aliases on a shared network, so services on one also join a private network.
func (a *assembler) keepServiceNames(c *Chart, documents []*document, renamed renames) []*document {
	originals := map[string]string{}
	for old, key := range renamed {
		if old != key {
			originals[key] = old
		}
	}
	if len(renamed) < 2 || len(originals) == 0 {
		return documents
	}
	own := map[string]bool{}
	for _, d := range definitions(documents, networks) {
		own[d.key.Value] = !d.external() && d.key.Value != defaultNetwork
	}
	private := c.Alias + "_private"
	for _, s := range groupServices(documents) {
		if s.get("network_mode") != nil || s.hasNodeRole() {
			continue
		}
		attached := s.networks()
		if slices.ContainsFunc(attached, func(key string) bool { return !own[key] }) {
			attached = append(attached, private)
		}
		for _, key := range attached {
			if attachment := s.attach(key); originals[s.key] != "" && (own[key] || key == private) {
				addAlias(attachment, originals[s.key])
			}
		}
	}
	return append(documents, a.privateNetwork(c, private))
}

// privateNetwork declares the private network of a chart. DNS searches a task's networks in
// the order of their names, so its name sorts before those of the stack and of parent charts.
// It is internal, so that it gives no service a route to the outside.
func (a *assembler) privateNetwork(c *Chart, key string) *document {
	root := yamlnode.Mapping(1)
	network := yamlnode.Child(yamlnode.Child(root, networks), key)
	yamlnode.Set(network, "name", yamlnode.String(a.release+"_0-"+c.Key(key), 1))
	yamlnode.Set(network, "internal", yamlnode.String("true", 1))
	return &document{c, c.Path + "/Chart.yaml", root}
}

func addAlias(attachment *yaml.Node, alias string) {
	aliases := yamlnode.Items(yamlnode.Get(attachment, "aliases"))
	if !slices.ContainsFunc(aliases, func(n *yaml.Node) bool { return n.Value == alias }) {
		yamlnode.Set(attachment, "aliases", yamlnode.Sequence(attachment.Line, append(aliases, yamlnode.String(alias, attachment.Line))...))
	}
}
