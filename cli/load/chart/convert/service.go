package convert

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/cli/load/chart/assemble"
	"shoal/cli/load/chart/yamlnode"
	"shoal/internal/text/lazyregexp"
)

func (c *converter) service(key string, service *yaml.Node) {
	if !yamlnode.IsMapping(service) {
		c.fail(service, "service %s must be a mapping", key)
		return
	}
	if file := yamlnode.Get(service, "extends", "file"); file != nil {
		c.fail(file, "a chart cannot extend another file: %s", mergeAdvice)
	}
	c.image(key, service)
	c.replicas(key, service)
	c.environment(key, service)
	c.serviceFiles(service)
	for _, mount := range yamlnode.Items(yamlnode.Get(service, "volumes")) {
		c.bind(mount)
	}
}

func (c *converter) image(key string, service *yaml.Node) {
	image, built := yamlnode.Get(service, "image"), yamlnode.Delete(service, "build") != nil
	if built {
		c.notify("charts do not build images: push the image of service %[1]s, and set services.%[1]s.image", key)
	}
	parts, _, valid := parse(yamlnode.Text(image), false)
	text, literal := literalText(parts)
	if !valid {
		return
	}
	if !literal {
		text = ""
	}
	value := c.value(quoted(text), "services", key, "image")
	switch {
	case !literal:
		value = "or " + value + " " + c.expression(parts)
	case text == "" && !built: // the image comes from the service that this one extends
		yamlnode.Set(service, "image", c.action(value+" | default nil | toJson"))
		return
	default:
		value = fmt.Sprintf("required %q %s", "set services."+key+".image", value)
	}
	yamlnode.Set(service, "image", c.action(value+" | quote"))
}

// replicas keeps a count that is not given as null, which leaves a scaled service alone.
// A global service has the value too, so that setting it is an error.
func (c *converter) replicas(key string, service *yaml.Node) {
	parent, name := service, "scale"
	if yamlnode.Get(service, name) == nil {
		parent, name = yamlnode.Child(service, "deploy"), "replicas"
	}
	count := yamlnode.Get(parent, name)
	if count == nil {
		count = null()
	}
	parts, _, valid := parse(count.Value, false)
	if !valid {
		return
	}
	if _, literal := literalText(parts); literal {
		yamlnode.Set(parent, name, c.action(c.value(count, "services", key, "replicas")+" | toJson"))
		return
	}
	value := asText(c.value(null(), "services", key, "replicas"))
	yamlnode.Set(parent, name, c.action("or "+value+" "+c.expression(parts)+" | quote"))
}

func (c *converter) environment(key string, service *yaml.Node) {
	env := yamlnode.Get(service, "environment")
	for _, item := range yamlnode.Items(env) {
		name, value, hasValue := strings.Cut(item.Value, "=")
		if c.noteLiteralSecret(key, name, value); !hasValue && isVariableName(name) {
			c.actions[item] = fmt.Sprintf(`print %q (and %[2]s (print "=" %[2]s)) | quote`, name, c.inherited(name))
		}
	}
	for name, value := range yamlnode.Pairs(env) {
		if c.noteLiteralSecret(key, name.Value, yamlnode.Text(value)); yamlnode.IsNull(value) && isVariableName(name.Value) {
			c.actions[value] = c.inherited(name.Value) + " | default nil | toJson"
		}
	}
	for _, n := range []*yaml.Node{env, yamlnode.Get(service, "volumes")} {
		if n != nil && strings.Contains(c.encode(n), "{{") {
			yamlnode.Set(service, assemble.TaskTemplatesKey, &yaml.Node{Kind: yaml.ScalarNode, Value: "true"})
		}
	}
}

var variableName = lazyregexp.New(`^[A-Za-z_]\w*$`)

func isVariableName(name string) bool { return variableName.MatchString(name) }

// inherited returns the expression for a variable that Compose takes from the client.
func (c *converter) inherited(name string) string {
	return c.variable(part{name: name})
}

func (c *converter) noteLiteralSecret(service, name, value string) {
	if value != "" && (!strings.Contains(value, "$") || strings.Contains(value, ":-")) && c.isSecret(name, value) {
		c.notify("%s of service %s looks secret, and its text is now in the chart: review it before you publish the chart", name, service)
	}
}

func (c *converter) serviceFiles(service *yaml.Node) {
	for _, ref := range assemble.FileReferences(service) {
		if ref.Key != "env_file" {
			ref.Node.Value = ref.Prefix + c.copyFile(ref.Node, ref.Path())
		}
	}
	var entries []*yaml.Node
	for _, entry := range yamlnode.Items(yamlnode.Get(service, "env_file")) {
		file := entry
		if yamlnode.IsMapping(entry) {
			file = yamlnode.Delete(entry, "path")
		} else {
			entry = yamlnode.Mapping(0)
		}
		required := yamlnode.Delete(entry, "required")
		yamlnode.Set(entry, "content", c.envFile(yamlnode.Text(file), required == nil || yamlnode.IsTrue(required)))
		entries = append(entries, entry)
	}
	if entries != nil {
		yamlnode.Set(service, "env_file", yamlnode.Sequence(0, entries...))
	}
}

func (c *converter) envFile(file string, required bool) *yaml.Node {
	source := c.absolute(file)
	if c.envFiles[source] == "" {
		c.envFiles[source] = fmt.Sprintf("envFile%d", len(c.envFiles)+1)
	}
	name := c.envFiles[source]
	c.notify("env file %s is not in the chart, and variables in it are not expanded: install with --set-file secrets.%s=%s", file, name, source)
	return c.secretValue(name, required)
}

func (c *converter) secretValue(name string, required bool) *yaml.Node {
	value := asText(c.value(quoted(""), "secrets", name))
	if required {
		value = fmt.Sprintf("required %q %s", "set secrets."+name, value)
	}
	return c.action(value + ` | b64enc | printf "!!binary %q"`) // the data need not be text
}

func (c *converter) secret(key string, secret *yaml.Node) {
	flagKey := "secrets." + strings.ReplaceAll(key, ".", `\\.`)
	if file := yamlnode.Delete(secret, "file"); file != nil {
		c.notify("secret %s is not in the chart: install with --set-file %s=%s", key, flagKey, c.absolute(file.Value))
	} else if variable := yamlnode.Delete(secret, "environment"); variable != nil {
		c.notify(`secret %s is not in the chart: install with --set-literal %s="$%s"`, key, flagKey, variable.Value)
	} else {
		return
	}
	yamlnode.Set(secret, "content", c.secretValue(key, true))
}

func (c *converter) config(config *yaml.Node) {
	if file := yamlnode.Get(config, "file"); yamlnode.IsScalar(file) {
		file.Value = c.copyFile(file, file.Value)
	}
	if variable := yamlnode.Delete(config, "environment"); variable != nil {
		yamlnode.Set(config, "content", c.action(c.variable(part{name: variable.Value, operator: "?"})+" | quote"))
	}
}

// bind makes a relative path absolute, as a deploy of the compose file does.
func (c *converter) bind(mount *yaml.Node) {
	source, relative := assemble.RelativeBind(mount)
	if !relative || strings.HasPrefix(source, "$") {
		return
	}
	if yamlnode.IsMapping(mount) {
		mount = yamlnode.Get(mount, "source")
	}
	mount.Value = c.absolute(source) + strings.TrimPrefix(mount.Value, source)
	c.notify("bind mount %s must exist on the nodes: consider a config or a volume", c.absolute(source))
}

func (c *converter) absolute(name string) string {
	if rest, ok := strings.CutPrefix(name, "~"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest)
		}
	}
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.dir, name)
}

// copyFile adds a file to the chart, and returns its path there.
func (c *converter) copyFile(at *yaml.Node, name string) string {
	const maxBytes = 1 << 20
	source := c.absolute(name)
	if target, ok := c.copied[source]; ok {
		return target
	}
	if info, err := os.Stat(source); err != nil || !info.Mode().IsRegular() || info.Size() > maxBytes {
		c.fail(at, "cannot copy %s: it must be an existing file of at most 1 MiB, with no variable in its path", name)
		return name
	}
	base := strings.TrimLeft(filepath.Base(source), ".") // .helmignore lists some hidden files
	target := "files/" + base
	for i := 2; c.files[target] != nil; i++ {
		target = fmt.Sprintf("files/%d-%s", i, base)
	}
	data, err := os.ReadFile(source)
	c.problems = append(c.problems, err)
	c.files[target], c.copied[source] = data, target
	c.notify("copied %s to %s", name, target)
	return target
}
