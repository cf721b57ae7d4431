package kube

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"shoal/api/runspec"
	"shoal/internal/text/lazyregexp"
)

// expands reports whether $(NAME) expansion can change a text.
func expands(text string) bool { return strings.Contains(text, "$(") || strings.Contains(text, "$$") }

// literal returns a variable whose value is not expanded.
func literal(name, value string) runspec.EnvVar {
	if expands(value) {
		value = strings.ReplaceAll(value, "$", "$$")
	}
	return runspec.EnvVar{Name: name, Value: value}
}

// environment returns the plain variables, which Docker's clients can show, and those that
// the worker resolves after them.
func (p *podBuilder) environment(f field, c *corev1.Container) (plain []string, resolved []runspec.EnvVar) {
	for _, v := range p.variables(f, c) {
		// A variable may be evaluated first only if no earlier one would notice.
		late := slices.ContainsFunc(resolved, func(o runspec.EnvVar) bool { return o.Name == v.Name || strings.Contains(o.Value, "$("+v.Name+")") })
		if late || v != (runspec.EnvVar{Name: v.Name, Value: v.Value}) || expands(v.Value) || strings.Contains(v.Value, "{{") {
			resolved = append(resolved, v)
			continue
		}
		plain = slices.DeleteFunc(plain, func(entry string) bool { return strings.HasPrefix(entry, v.Name+"=") })
		plain = append(plain, v.Name+"="+v.Value)
	}
	return plain, resolved
}

func (p *podBuilder) variables(f field, c *corev1.Container) (all []runspec.EnvVar) {
	if p.indexed {
		all = append(all, runspec.EnvVar{Name: "JOB_COMPLETION_INDEX", Field: runspec.FieldTaskOrdinal})
	}
	for i, from := range c.EnvFrom {
		var v values
		if ref := from.SecretRef; ref != nil {
			v = p.findValues(secretKind, ref.Name)
			v.require(f.item("envFrom", i).at("secretRef"), "", ref.Optional)
		} else if ref := from.ConfigMapRef; ref != nil {
			v = p.findValues(configMapKind, ref.Name)
			v.require(f.item("envFrom", i).at("configMapRef"), "", ref.Optional)
		}
		for _, key := range v.keys() {
			if !v.isBinary(key) {
				all = append(all, p.keyVariable(from.Prefix+key, v, key))
			}
		}
	}
	for i, e := range c.Env {
		at := f.item("env", i)
		if e.Name == "" || strings.Contains(e.Name, "=") {
			at.at("name").refuse(`must not be empty or contain "="`)
		} else if v, ok := p.variable(at.at("valueFrom"), c, e); ok {
			all = append(all, v)
		}
	}
	return all
}

func (p *podBuilder) variable(f field, c *corev1.Container, e corev1.EnvVar) (runspec.EnvVar, bool) {
	key := func(f field, kind, name, key string, optional *bool) (runspec.EnvVar, bool) {
		v := p.findValues(kind, name)
		if key == "" {
			f.at("key").refuse("a key is required")
		} else if v.require(f, key, optional) && (!v.isBinary(key) || !valueOf(optional)) {
			return p.keyVariable(e.Name, v, key), true
		}
		return runspec.EnvVar{}, false
	}
	switch from := valueOf(e.ValueFrom); {
	case from.SecretKeyRef != nil:
		return key(f.at("secretKeyRef"), secretKind, from.SecretKeyRef.Name, from.SecretKeyRef.Key, from.SecretKeyRef.Optional)
	case from.ConfigMapKeyRef != nil:
		return key(f.at("configMapKeyRef"), configMapKind, from.ConfigMapKeyRef.Name, from.ConfigMapKeyRef.Key, from.ConfigMapKeyRef.Optional)
	case from.FieldRef != nil:
		text, dynamic := p.podField(f.at("fieldRef.fieldPath"), from.FieldRef.FieldPath)
		v := literal(e.Name, text)
		v.Field = dynamic
		return v, true
	case from.ResourceFieldRef != nil:
		text, capacity := p.resourceField(f.at("resourceFieldRef"), c, from.ResourceFieldRef)
		return runspec.EnvVar{Name: e.Name, Value: text, Capacity: capacity}, text != "" || capacity != nil
	}
	return runspec.EnvVar{Name: e.Name, Value: e.Value}, true
}

func (p *podBuilder) keyVariable(name string, v values, key string) runspec.EnvVar {
	if v.kind == configMapKind && v.object != nil {
		return literal(name, string(v.data[key]))
	}
	s := p.use(v, key)
	return runspec.EnvVar{Name: name, Secret: s.secret, Config: s.config}
}

var metadataField = lazyregexp.New(`^metadata\.(labels|annotations)(?:\['(.+)'\])?$`)

// podField returns the text of a downward API field, or the field that the worker fills in.
func (p *podBuilder) podField(f field, path string) (string, runspec.Field) {
	dynamic := map[string]runspec.Field{
		"metadata.uid": runspec.FieldTaskID, "spec.nodeName": runspec.FieldNodeHostname,
		"status.podIP": runspec.FieldTaskIP, "status.podIPs": runspec.FieldTaskIPs, "status.hostIP": runspec.FieldNodeIP, "status.hostIPs": runspec.FieldNodeIP,
	}
	if p.service.Run.Identity != "" {
		dynamic["metadata.labels['statefulset.kubernetes.io/pod-name']"] = runspec.FieldTaskHostname
		dynamic["metadata.labels['apps.kubernetes.io/pod-index']"] = runspec.FieldTaskOrdinal
	}
	if p.indexed {
		dynamic["metadata.labels['batch.kubernetes.io/job-completion-index']"] = runspec.FieldTaskOrdinal
		dynamic["metadata.annotations['batch.kubernetes.io/job-completion-index']"] = runspec.FieldTaskOrdinal
	}
	pod := &p.workload.pod
	sets := map[string]map[string]string{"labels": pod.Labels, "annotations": pod.Annotations}
	switch m := metadataField.FindStringSubmatch(path); {
	case path == "metadata.name":
		return p.podName(f)
	case dynamic[path] != "":
		return "", dynamic[path]
	case path == "metadata.namespace":
		return p.namespace(p.object), ""
	case path == "spec.serviceAccountName":
		return serviceAccountOf(p.spec), ""
	case m == nil:
		f.refuse("%q is not supported: use metadata.name, metadata.namespace, metadata.uid, a label or annotation, spec.nodeName, status.podIP or status.hostIP", path)
		return "", ""
	case m[1] == "labels" && m[2] != "":
		return p.podLabel(f, m[2]), ""
	case m[2] != "":
		return sets[m[1]][m[2]], ""
	default:
		var lines []string
		for _, key := range slices.Sorted(maps.Keys(sets[m[1]])) {
			lines = append(lines, fmt.Sprintf("%s=%q", key, sets[m[1]][key]))
		}
		return strings.Join(lines, "\n"), ""
	}
}

// podName is podField for the name of the pod, for which the hostname stands in.
func (p *podBuilder) podName(f field) (string, runspec.Field) {
	switch {
	case p.kind == "Pod" && (p.spec.HostNetwork || p.spec.Hostname != p.meta.Name):
		return p.meta.Name, ""
	case p.kind != "Pod" && p.service.Run.Identity == "" && (p.spec.HostNetwork || p.spec.Hostname != ""):
		f.warn("metadata.name is the hostname, which is not unique with hostname or hostNetwork: use metadata.uid")
	}
	return "", runspec.FieldTaskHostname
}

func (p *podBuilder) podLabel(f field, key string) string {
	value, given := p.workload.pod.Labels[key]
	switch {
	case given:
	case p.kind == "Job" && (key == "job-name" || key == batchv1.JobNameLabel):
		return p.meta.Name
	case isControllerLabel(key):
		f.warn("the value is empty, because only Kubernetes adds the label %s", key)
	}
	return value
}

// resourceField returns a request or limit in units of the divisor, or the node's capacity for a limit that is not set.
func (p *podBuilder) resourceField(f field, c *corev1.Container, ref *corev1.ResourceFieldSelector) (string, *runspec.Capacity) {
	for _, other := range slices.Concat(p.spec.Containers, p.spec.InitContainers) {
		if other.Name == ref.ContainerName {
			c = &other
		}
	}
	if ref.ContainerName != "" && ref.ContainerName != c.Name {
		f.at("containerName").warn("no effect: the pod has no container named %q", ref.ContainerName)
	}
	list, name, _ := strings.Cut(ref.Resource, ".")
	oneOf(f.at("resource"), list, "limits", "requests")
	amount := request(c.Resources, corev1.ResourceName(name))
	if list == "limits" {
		amount = c.Resources.Limits.Name(corev1.ResourceName(name), resource.DecimalSI)
		switch {
		case !amount.IsZero():
		case name == string(corev1.ResourceCPU):
			return "", &runspec.Capacity{NanoCPUs: cmp.Or(max(ref.Divisor.ScaledValue(resource.Nano), 0), 1e9)}
		case name == string(corev1.ResourceMemory):
			return "", &runspec.Capacity{MemoryBytes: max(ref.Divisor.Value(), 1)}
		default:
			f.warn("no effect: the container has no %s limit", name)
			return "", nil
		}
	}
	divisor := cmp.Or(max(ref.Divisor.MilliValue(), 0), 1000)
	return strconv.FormatInt((amount.MilliValue()+divisor-1)/divisor, 10), nil
}
