package chart

import (
	"bytes"
	"encoding/base64"
	"path"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"

	"shoal/api/appspec"
	"shoal/cli/load/chart/assemble"
)

// lookups implements the template function lookup. The same key means a different
// object in each alias of a chart, so it tracks which chart is being rendered.
type lookups struct {
	release string
	stored  appspec.Lookup
	charts  map[string]*assemble.Chart // by path
	current *assemble.Chart
	// names are the cluster names from an earlier pass, and answered are those that this pass used.
	names, answered map[assemble.Ref]string
	manifests       map[string]map[string]map[string][]byte // the keys of stored objects, by kind and name
	storedSecrets   map[string]bool                         // the Secrets that this pass took from manifests
	existing        *existing                               // nil if the objects of the cluster are not visible
}

// The engine does not tell a function which template calls it. It runs templates in
// reverse order of their names, so a marker named after each one runs just before it.
const (
	markerSuffix = " marker"
	enterFunc    = "shoalEnterChart"
)

func addMarkers(c *helmchart.Chart) {
	var all []*common.File
	for _, t := range c.Templates {
		all = append(all, t)
		if !strings.HasPrefix(path.Base(t.Name), "_") && !strings.HasSuffix(t.Name, markerSuffix) {
			all = append(all, &common.File{Name: t.Name + markerSuffix, Data: []byte("{{" + enterFunc + " .Template.BasePath}}")})
		}
	}
	c.Templates = all
	for _, sub := range c.Dependencies() {
		addMarkers(sub)
	}
}

func (l *lookups) enter(basePath string) string {
	if c, ok := l.charts[path.Dir(basePath)]; ok {
		l.current = c
	}
	return ""
}

func (l *lookups) lookup(apiVersion, kind, namespace, name string) values {
	section := map[string]string{"Secret": assemble.Secrets, "ConfigMap": assemble.Configs}[kind]
	if apiVersion != "v1" || section == "" || name == "" {
		return values{}
	}
	// A release is one namespace, whatever its objects say.
	if object := l.object(kind, name); object != nil {
		if kind == "Secret" {
			l.storedSecrets[name] = true
		}
		return object
	}
	if namespace != l.release {
		return l.existing.lookup(kind, namespace, name)
	}
	ref := assemble.Ref{Chart: l.current, Section: section, Name: name}
	name = l.resolve(ref)
	l.answered[ref] = name
	data, ok := l.objects(section)[name]
	if !ok {
		return l.existing.lookup(kind, namespace, ref.Name)
	}
	value := string(data)
	if section == assemble.Secrets {
		value = base64.StdEncoding.EncodeToString(data)
	}
	return values{"metadata": values{"name": name}, "data": values{"value": value}}
}

func (l *lookups) objects(section string) map[string][]byte {
	if section == assemble.Secrets {
		return l.stored.Secrets
	}
	return l.stored.Configs
}

// resolve returns the cluster name for a key or a name. An aliased chart never gets the
// object RELEASE_KEY, which belongs to another chart, even if it has none of its own yet.
func (l *lookups) resolve(ref assemble.Ref) string {
	if name, ok := l.names[ref]; ok {
		return name
	}
	key, scoped := strings.CutPrefix(ref.Name, l.release+"_")
	name := l.release + "_" + ref.Chart.Key(key)
	if _, ok := l.objects(ref.Section)[name]; ok || scoped {
		return name
	}
	return ref.Name
}

// outdated reports whether a lookup would return something else now that the names are
// known. This happens when an object has an explicit name.
func (l *lookups) outdated(names map[assemble.Ref]string) bool {
	for ref, used := range l.answered {
		objects := l.objects(ref.Section)
		if name, ok := names[ref]; ok && !bytes.Equal(objects[name], objects[used]) {
			return true
		}
	}
	return false
}
