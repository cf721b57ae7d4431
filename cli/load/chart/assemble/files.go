package assemble

import (
	"fmt"
	"io/fs"
	"path"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/cli/load/chart/yamlnode"
	"shoal/cli/load/compose"
)

// confine resolves a document's file references within its chart, and refuses whatever
// would read the client's files or environment.
func (a *assembler) confine(d *document) {
	if include := yamlnode.Get(d.root, "include"); include != nil {
		a.fail(d.file, include.Line, "include: not supported in a chart: move the file to templates/, or make it a dependency")
	}
	if rehearse := yamlnode.Get(d.root, "x-rehearse"); rehearse != nil {
		a.fail(d.file, rehearse.Line, "x-rehearse: not supported in a chart, whose upgrades are not rehearsed: remove it")
	}
	for _, service := range definitions([]*document{d}, services) {
		a.confineService(service)
	}
	for _, section := range []string{Secrets, Configs} {
		for _, object := range definitions([]*document{d}, section) {
			ref := Ref{d.chart, section, object.key.Value}
			a.written[ref] = append(a.written[ref], object)
			a.confineObject(object)
		}
	}
}

func (a *assembler) confineService(d definition) {
	for _, refused := range []struct{ key, advice string }{
		{"build", "build and push the image first, and set image"},
		{"extends.file", "share the text with a named template and include"},
		{"profiles", "put the service inside {{ if .Values.NAME }}"},
	} {
		if n := yamlnode.Get(d.value, strings.Split(refused.key, ".")...); n != nil {
			a.failAt(d, n, "%s is not supported in a chart: %s", refused.key, refused.advice)
		}
	}
	a.confineContainer(d, d.value)
	for _, hook := range yamlnode.Items(yamlnode.Get(d.value, "pre_start")) {
		a.confineContainer(d, hook)
	}
}

func (a *assembler) confineContainer(d definition, container *yaml.Node) {
	for _, n := range FileReferences(container) {
		a.resolve(d, n)
	}
	for _, entry := range yamlnode.Items(yamlnode.Get(container, "env_file")) {
		if content := yamlnode.Delete(entry, "content"); content != nil {
			if yamlnode.Get(entry, "path") != nil {
				a.failAt(d, content, "content conflicts with path: remove one")
			}
			yamlnode.Set(entry, "path", a.inline(d, content))
		}
	}
	for _, mount := range yamlnode.Items(yamlnode.Get(container, volumes)) {
		if source, ok := RelativeBind(mount); ok {
			a.failAt(d, mount, "bind mount %s is relative to the client: use a config, a volume or an absolute path on the nodes", source)
		}
	}
}

// FileReference is a scalar that ends with the path of a file.
type FileReference struct {
	Key    string // of the service
	Node   *yaml.Node
	Prefix string // the text before the path
}

// Path returns the path of the file.
func (r FileReference) Path() string { return strings.TrimPrefix(r.Node.Value, r.Prefix) }

// FileReferences returns the files that a service reads.
func FileReferences(service *yaml.Node) []FileReference {
	var all []FileReference
	for _, key := range []string{"env_file", "label_file"} {
		for _, n := range yamlnode.Items(yamlnode.Get(service, key)) {
			if yamlnode.IsMapping(n) {
				n = yamlnode.Get(n, "path")
			}
			if yamlnode.IsScalar(n) {
				all = append(all, FileReference{Key: key, Node: n})
			}
		}
	}
	for _, n := range yamlnode.Items(yamlnode.Get(service, "security_opt")) {
		for _, prefix := range []string{"seccomp=", "seccomp:"} {
			profile, ok := strings.CutPrefix(n.Value, prefix)
			if ok && profile != "unconfined" && profile != "builtin" && !strings.HasPrefix(profile, "{") {
				all = append(all, FileReference{"security_opt", n, prefix})
			}
		}
	}
	return all
}

// RelativeBind returns the source of a bind mount whose path is not absolute.
func RelativeBind(mount *yaml.Node) (string, bool) {
	if yamlnode.IsMapping(mount) {
		source := yamlnode.Text(yamlnode.Get(mount, "source"))
		return source, yamlnode.Text(yamlnode.Get(mount, "type")) == "bind" && source != "" && !path.IsAbs(source)
	}
	source, isBind := compose.BindSource(mount.Value)
	return source, isBind && !path.IsAbs(source)
}

func (a *assembler) confineObject(d definition) {
	if n := yamlnode.Get(d.value, "environment"); n != nil {
		a.failAt(d, n, "a chart cannot read the client's environment: set content from a value")
	}
	file := yamlnode.Get(d.value, "file")
	if yamlnode.IsScalar(file) {
		a.resolve(d, FileReference{Key: "file", Node: file})
	}
	content := yamlnode.Delete(d.value, "content")
	if content == nil {
		if file == nil && !d.external() && len(a.written[Ref{d.chart, d.section, d.key.Value}]) == 1 {
			a.failAt(d, d.key, "no content: set content or file, or external: true if it already exists in the cluster")
		}
		return
	}
	if file != nil {
		a.failAt(d, content, "content conflicts with file: remove one")
	}
	file = a.inline(d, content)
	yamlnode.Set(d.value, "file", file)
	if d.section == Secrets {
		a.result.Secrets = append(a.result.Secrets, string(a.files[file.Value]))
	}
}

// inline returns the path of a file with the given content, because Compose has no
// inline secrets or env files. No chart can name such a path, since it is absolute.
func (a *assembler) inline(d definition, content *yaml.Node) *yaml.Node {
	data := yamlnode.Text(content)
	if tag := content.ShortTag(); content.Kind != yaml.ScalarNode || !strings.HasPrefix(tag, "!!") || tag == "!!binary" && content.Decode(&data) != nil {
		a.failAt(d, content, "content must be a string: pass it through quote")
	}
	name := fmt.Sprintf("/inline-content-%d", len(a.files))
	a.files[name] = []byte(data)
	return yamlnode.String(name, content.Line)
}

// resolve makes a path relative to the top-level chart, and offers the file to the loader.
func (a *assembler) resolve(d definition, ref FileReference) {
	name := path.Clean(ref.Path())
	if !fs.ValidPath(name) || strings.HasPrefix(name, "~") || strings.ContainsAny(name, `\:`) {
		a.failAt(d, ref.Node, "%s %s is outside the chart: copy it into the chart, or pass it with --set-file", ref.Key, ref.Path())
		return
	}
	full := d.chart.Path + "/" + name
	if data, ok := d.chart.Files[name]; ok {
		a.files[full] = data
	}
	*ref.Node = *yamlnode.String(ref.Prefix+full, ref.Node.Line)
}
