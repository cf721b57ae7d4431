package kube

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"shoal/api/quotaspec"
)

// systemPriority is the value of Kubernetes' built-in classes.
const systemPriority = 2_000_000_000

// applyQuotas gives the stack the lowest limits of its ResourceQuotas.
func (t *translator) applyQuotas() {
	resources := map[corev1.ResourceName]quotaspec.Resource{
		corev1.ResourceCPU: quotaspec.CPU, corev1.ResourceRequestsCPU: quotaspec.CPU, corev1.ResourceLimitsMemory: quotaspec.Memory,
		corev1.ResourcePods: quotaspec.Tasks, "count/pods": quotaspec.Tasks, corev1.ResourceRequestsStorage: quotaspec.Storage,
	}
	for o, quota := range each[corev1.ResourceQuota](t) {
		if len(quota.Spec.Scopes) > 0 || quota.Spec.ScopeSelector != nil {
			continue // the table of fields has the warning
		}
		for _, name := range slices.Sorted(maps.Keys(quota.Spec.Hard)) {
			amount := quota.Spec.Hard[name]
			f := o.at("spec.hard").at(string(name))
			r, isCounted := resources[name]
			switch {
			case amount.Sign() < 0:
				f.refuse("must not be negative")
			case !isCounted:
				f.warn("no effect: quotas count requests.cpu, limits.memory, pods and requests.storage")
			case amount.IsZero():
				f.warn("no effect: a limit must be above 0")
			default:
				limit := t.out.Spec.Quota.Field(r)
				n := amount.ScaledValue(scaleOf(r))
				*limit = min(cmp.Or(*limit, n), n)
			}
		}
	}
}

func scaleOf(r quotaspec.Resource) resource.Scale {
	if r == quotaspec.CPU {
		return resource.Nano
	}
	return 0
}

// applyLimitRanges completes and checks the containers of the workloads, as Kubernetes does when it creates their pods.
func (t *translator) applyLimitRanges() {
	for o, limitRange := range each[corev1.LimitRange](t) {
		for i, item := range limitRange.Spec.Limits {
			if item.Type != corev1.LimitTypeContainer {
				o.at("spec").item("limits", i).warn("no effect: only the type Container is supported")
				continue
			}
			for _, w := range t.workloads {
				limitContainers(w.podSpec, "initContainers", w.pod.Spec.InitContainers, item, o.meta.Name)
				limitContainers(w.podSpec, "containers", w.pod.Spec.Containers, item, o.meta.Name)
			}
		}
	}
}

func limitContainers(pod field, key string, containers []corev1.Container, item corev1.LimitRangeItem, rangeName string) {
	defaultLimits := withDefaults(item.Default, item.Max)
	defaultRequests := withDefaults(item.DefaultRequest, defaultLimits, item.Min)
	for i := range containers {
		r := &containers[i].Resources
		r.Requests = withDefaults(r.Requests, r.Limits, defaultRequests)
		r.Limits = withDefaults(r.Limits, defaultLimits)
		f := pod.item(key, i).at("resources")
		for _, name := range slices.Sorted(maps.Keys(r.Requests)) {
			if lowest, isSet := item.Min[name]; isSet && lowest.Cmp(r.Requests[name]) > 0 {
				f.at("requests."+string(name)).refuse("is below the minimum of %s in LimitRange %s", &lowest, rangeName)
			}
			if highest, isSet := item.Max[name]; isSet && highest.Cmp(r.Limits[name]) < 0 {
				f.at("limits."+string(name)).refuse("exceeds the maximum of %s in LimitRange %s", &highest, rangeName)
			}
		}
	}
}

// withDefaults returns the first amount of each resource in the lists.
func withDefaults(lists ...corev1.ResourceList) corev1.ResourceList {
	merged := corev1.ResourceList{}
	for _, list := range slices.Backward(lists) {
		maps.Copy(merged, list)
	}
	return merged
}

// priority returns that of the pod's class, or of the default class in the files.
func (p *podBuilder) priority() int {
	name := p.spec.PriorityClassName
	for _, class := range each[schedulingv1.PriorityClass](p.translator) {
		if class.Name == name || name == "" && class.GlobalDefault {
			return scaledPriority(class.Value)
		}
	}
	switch {
	case strings.HasPrefix(name, "system-") && strings.HasSuffix(name, "-critical"):
		return scaledPriority(systemPriority)
	case name != "":
		p.podSpec.at("priorityClassName").warn("no effect: add PriorityClass %s to the files", name)
	}
	return 0
}

// scaledPriority keeps the order of Kubernetes' values, which span nine powers of ten, within the range of a priority.
func scaledPriority(value int32) int {
	magnitude := 100 * math.Log10(1+math.Abs(float64(value)))
	return int(math.Copysign(math.Round(magnitude), float64(value)))
}
