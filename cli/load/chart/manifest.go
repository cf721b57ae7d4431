package chart

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"shoal/api/appspec"
	"shoal/cli/load/chart/assemble"
	"shoal/cli/load/kube"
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
	result, err := kube.Translate(r.Release, files, kube.Options{
		IgnoreKinds: r.IgnoreKinds, Cluster: r.Cluster, Chart: true, Earlier: r.Lookup.Manifests, Upgrade: r.Upgrade, NoHooks: r.NoHooks,
	})
	r.sensitive.addRendered(&assemble.Result{Spec: result.Spec, Hooks: result.Hooks, Secrets: result.Secrets})
	r.out.Content.Spec, r.out.Content.Hooks, r.out.Warnings = result.Spec, result.Hooks, result.Warnings
	r.out.Locate, r.out.LocateError = result.Locate, result.LocateError
	switch {
	case err != nil && result.Malformed():
		return err
	case err != nil:
		return r.refuse(err)
	}
	c := &r.out.Content
	if strings.Contains(c.Notes, "kubectl") {
		c.Notes = strings.TrimRight(c.Notes, "\n") + "\n\n" + appspec.CommandsHeading + "  " + strings.Join(result.Commands(), "\n  ") + "\n"
	}
	c.Manifest, err = result.WithRetained(c.Manifest)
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
	return apiObject(kind, l.release, name, data)
}

func apiObject(kind, namespace, name string, data values) values {
	return values{"apiVersion": "v1", "kind": kind, "metadata": values{"name": name, "namespace": namespace}, "data": data}
}

// checkRequirements sets the capabilities, and checks what the chart demands of a Kubernetes cluster.
func (r *renderer) checkRequirements() error {
	r.capabilities = common.DefaultCapabilities.Copy()
	if r.KubeVersion != "" {
		version, err := common.ParseKubeVersion(r.KubeVersion)
		if err != nil {
			return fmt.Errorf("invalid --kube-version %q: use a version such as 1.33.0", r.KubeVersion)
		}
		r.capabilities.KubeVersion = *version
	}
	if want, have := r.chart.Metadata.KubeVersion, r.capabilities.KubeVersion.String(); want != "" && !chartutil.IsCompatibleRange(want, have) {
		r.warn("%s/%s: kubeVersion is %s, but the chart is rendered for %s: look for another version of it", r.root.Path, chartFile, want, have)
	}
	for _, crd := range r.chart.CRDObjects() {
		r.out.crds = append(r.out.crds, assemble.Template{Name: filepath.ToSlash(crd.Filename), Text: string(crd.File.Data)})
	}
	if len(r.out.crds) == 0 || r.SkipCRDs {
		return nil
	}
	const advice = "if the chart works without, add --skip-crds"
	return r.refuse(fmt.Errorf("%s: CustomResourceDefinitions need the Kubernetes API, which shoal does not serve: %s", r.out.crds[0].Name, advice))
}

func (r *renderer) warn(format string, args ...any) {
	r.warnings = append(r.warnings, fmt.Sprintf(format, args...))
}

// executeFirst runs the templates as Helm would on a cluster if they render manifests. Compose
// templates, and manifests that fail that way, get integers and the API versions of "helm template".
func (r *renderer) executeFirst(ctx context.Context, l *lookups) error {
	var failure error
	if mayRenderManifests(r.chart) {
		r.capabilities.APIVersions = slices.Concat(kube.APIVersions(), r.APIVersions)
		failure = r.executeWithFloats(ctx, l)
		if failure == nil && r.rendersManifests() {
			return nil
		}
		if l.existing != nil && l.existing.err != nil {
			return l.existing.err
		}
		r.convertNumbers(func(int64) bool { return false })
	}
	l.existing, r.capabilities.APIVersions = nil, slices.Concat(common.DefaultVersionSet, r.APIVersions)
	err := r.execute(ctx, l)
	if failure != nil && err == nil && r.rendersManifests() {
		err = r.executeWithCluster(ctx, l)
	}
	switch {
	case err != nil && failure != nil && !strings.Contains(failure.Error(), err.Error()):
		return fmt.Errorf("%w\nwith whole numbers as integers and all API versions: %w", failure, err)
	case err != nil:
		return cmp.Or(failure, err)
	case failure != nil && r.rendersManifests():
		r.warn("rendered with whole numbers as integers and all API versions, unlike in Helm, because of this error: %v", failure)
	}
	return nil
}

func mayRenderManifests(c *helmchart.Chart) bool {
	mentions := func(f *common.File) bool { return bytes.Contains(f.Data, []byte("apiVersion")) }
	return slices.ContainsFunc(c.Templates, mentions) || slices.ContainsFunc(c.Files, mentions) ||
		slices.ContainsFunc(c.Dependencies(), mayRenderManifests)
}
