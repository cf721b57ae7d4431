// Package kube translates Kubernetes manifests into the spec of a stack. It only maps them
// onto native features, and reads nothing from a cluster. Each field is honored, reported
// as having no effect, or refused; internal/fieldtable lists which.
package kube

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/text/yamlalias"
)

// File is a YAML or JSON file with any number of objects.
type File struct {
	Name string
	Text string
}

// Options control a translation.
type Options struct {
	// IgnoreKinds are kinds whose objects are skipped with a warning instead of being refused.
	IgnoreKinds []string
	// Cluster is called once, if the files lack a Secret or ConfigMap that they refer to. If
	// it is nil, such references are only warnings.
	Cluster func() (*Cluster, error)
	// Chart enables Helm's hook annotations. It also makes unknown fields warnings, since
	// the user of a chart cannot correct them.
	Chart bool
	// Earlier are the manifests of a release's stored revisions. Later ones take precedence.
	Earlier []string
	// Upgrade and NoHooks say which hook events occur.
	Upgrade, NoHooks bool
}

// Cluster has the names of the secrets and configs in a cluster. NAME.KEY stands in for a
// key of a Secret or ConfigMap that the files do not define.
type Cluster struct {
	Secrets, Configs []string
	ConfigData       map[string][]byte // by name
}

// Result is a translated stack.
type Result struct {
	Spec     stackspec.Spec
	Hooks    []appspec.Hook
	Warnings []string
	// Secrets are the sensitive values of all Secrets, which are known even if Translate fails.
	Secrets []string

	retained  []*object // with content from an earlier revision
	commands  []string  // see Commands
	malformed bool
	sources   map[string]*object // by "KIND NAME" in the cluster

	claimAnnotations map[string]field // by the name of the claim
}

// translator collects problems, so that one run reports all of them.
type translator struct {
	Options
	stack     string
	table     fieldTable
	objects   []*object
	workloads []*workload
	bound     map[*object]bool // PersistentVolumes that have a claim

	secrets, configs map[string][]byte // by their names in the cluster
	claims           map[string]*claim // by the name of the PersistentVolumeClaim
	clusterErr       error
	out              Result
}

// Translate converts the objects in files into one stack. The result is never nil. The error
// names every problem with its file, object and field.
func Translate(stack string, files []File, o Options) (*Result, error) {
	t := &translator{
		Options: o, stack: stack, table: newFieldTable(), bound: map[*object]bool{},
		secrets: map[string][]byte{}, configs: map[string][]byte{}, claims: map[string]*claim{},
		out: Result{sources: map[string]*object{}, claimAnnotations: map[string]field{}},
	}
	if o.Cluster != nil {
		t.Cluster = sync.OnceValues(o.Cluster)
	}
	var aliases yamlalias.Budget
	for _, f := range files {
		if !t.Chart && strings.TrimSpace(f.Text) == "" {
			t.out.Warnings = append(t.out.Warnings, f.Name+": the file is empty")
		}
		t.objects = append(t.objects, decode(f, &aliases)...)
	}
	if t.Chart {
		markHookCopies(t.objects)
		t.retain()
	}
	t.checkObjects()
	// References to an object that could not be read would only add misleading errors.
	if slices.ContainsFunc(t.objects, func(o *object) bool { return o.kind == "" && len(o.problems) > 0 }) {
		return &t.out, t.report()
	}
	t.readClaims()
	t.findWorkloads()
	t.checkMetadata()
	t.applyLimitRanges()
	t.applyQuotas()
	for _, w := range t.workloads {
		t.pod(w)
	}
	t.applyServices()
	t.applyRoutes()
	t.applyPolicies()
	t.reportOthers()
	t.finish()
	t.suggestCommands()
	return &t.out, cmp.Or(t.clusterErr, t.report())
}

func (t *translator) finish() {
	spec := &t.out.Spec
	for _, w := range t.workloads {
		w.applyTraffic()
		if w.service.Scheduling.IsZero() {
			w.service.Scheduling = nil
		}
		switch {
		case w.test && len(w.problems) > 0:
		case w.hook != nil:
			w.hook.Service = w.service
			t.out.Hooks = append(t.out.Hooks, *w.hook)
		default:
			spec.Services = append(spec.Services, w.service)
		}
	}
	if slices.ContainsFunc(t.workloads, func(w *workload) bool { return !w.pod.Spec.HostNetwork }) {
		spec.Networks = []network.CreateRequest{{Name: t.network(), Driver: "overlay", Labels: t.labels()}}
	}
	for _, name := range slices.Sorted(maps.Keys(t.secrets)) {
		spec.Secrets = append(spec.Secrets, swarm.SecretSpec{Name: name, Labels: t.labels(), Data: t.secrets[name]})
	}
	for _, name := range slices.Sorted(maps.Keys(t.configs)) {
		spec.Configs = append(spec.Configs, swarm.ConfigSpec{Name: name, Labels: t.labels(), Data: t.configs[name]})
	}
	slices.SortFunc(spec.Services, func(a, b stackspec.Service) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(spec.Claims, func(a, b volumespec.Claim) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(t.out.Hooks, func(a, b appspec.Hook) int { return cmp.Compare(a.Service.Name, b.Service.Name) })
	spec.ExternalVolumes = slices.Compact(slices.Sorted(slices.Values(spec.ExternalVolumes)))
}

func (t *translator) network() string { return t.stack + "_default" }

// labels merges sets of labels, and adds the one that makes an object part of the stack.
func (t *translator) labels(sets ...map[string]string) map[string]string {
	out := map[string]string{}
	for _, set := range sets {
		maps.Copy(out, set)
	}
	delete(out, "kubectl.kubernetes.io/last-applied-configuration")
	out[stackspec.Label] = t.stack
	return out
}

// ErrNoWorkloads means that the files define nothing to run.
var ErrNoWorkloads = errors.New("no workloads to deploy: add a Deployment, StatefulSet, DaemonSet, Pod, Job or CronJob")
