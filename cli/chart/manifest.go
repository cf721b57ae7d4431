package chart

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"slices"

	"shoal/cli/chart/internal/assemble"
	"shoal/cli/kube"
)

// rendersManifests reports whether the templates are Kubernetes manifests instead of compose files.
func (r *renderer) rendersManifests() bool {
	return slices.ContainsFunc(r.out.templates, func(t assemble.Template) bool { return kube.IsManifest(t.Text) })
}

// translate makes a stack of rendered Kubernetes manifests.
func (r *renderer) translate() error {
	var files []kube.File
	for _, t := range r.out.templates {
		files = append(files, kube.File{Name: t.Name, Text: t.Text})
	}
	result, err := kube.Translate(r.Release, files, kube.Options{IgnoreKinds: r.IgnoreKinds, Cluster: r.Cluster, Chart: true})
	r.sensitive.addRendered(&assemble.Result{Spec: result.Spec, Hooks: result.Hooks, Secrets: result.Secrets})
	r.out.Content.Spec, r.out.Content.Hooks, r.out.Warnings = result.Spec, result.Hooks, result.Warnings
	r.out.Locate, r.out.LocateError = result.Locate, result.LocateError
	return err
}

// object returns a Secret or ConfigMap of an earlier revision as the Kubernetes API would, or nil.
func (l *lookups) object(kind, name string) values {
	if l.manifests[kind] == nil {
		var files []kube.File
		for _, text := range l.stored.Manifests {
			files = append(files, kube.File{Text: text})
		}
		l.manifests[kind] = kube.Data(kind, files...)
	}
	found, ok := l.manifests[kind][name]
	if !ok {
		return nil
	}
	data := values{}
	for key, value := range found {
		if data[key] = string(value); kind == "Secret" {
			data[key] = base64.StdEncoding.EncodeToString(value)
		}
	}
	return values{"apiVersion": "v1", "kind": kind, "metadata": values{"name": name, "namespace": l.release}, "data": data}
}

func (r *renderer) checkCRDs() error {
	crds := r.chart.CRDObjects()
	if len(crds) == 0 || r.SkipCRDs {
		return nil
	}
	return fmt.Errorf("%s: CustomResourceDefinitions need the Kubernetes API, which shoal does not serve: if the chart works without, add --skip-crds",
		filepath.ToSlash(crds[0].Filename))
}
