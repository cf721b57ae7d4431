package kube

import (
	"cmp"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	networkingv1 "k8s.io/api/networking/v1"

	"shoal/api/autoscale"
	"shoal/api/schedspec"
)

// defaultCPUPercent is the target of an autoscaler without metrics.
const defaultCPUPercent = 80

// applyPolicies attaches autoscalers, network policies and disruption budgets to their workloads.
func (t *translator) applyPolicies() {
	for o, hpa := range each[autoscalerV1](t) {
		s := &hpa.Spec
		policy := &autoscale.Policy{CPU: autoscale.Target{Percent: int(cmp.Or(valueOf(s.TargetCPUUtilizationPercentage), defaultCPUPercent))}}
		t.autoscale(o.at("spec"), s.ScaleTargetRef.Kind, s.ScaleTargetRef.Name, s.MinReplicas, s.MaxReplicas, policy)
	}
	for o, hpa := range each[autoscalingv2.HorizontalPodAutoscaler](t) {
		s, f := &hpa.Spec, o.at("spec")
		policy, behavior := metrics(f, s.Metrics), valueOf(s.Behavior)
		policy.Up, policy.Down = scalingRules(f.at("behavior.scaleUp"), valueOf(behavior.ScaleUp)), scalingRules(f.at("behavior.scaleDown"), valueOf(behavior.ScaleDown))
		t.autoscale(f, s.ScaleTargetRef.Kind, s.ScaleTargetRef.Name, s.MinReplicas, s.MaxReplicas, policy)
	}
	for o, policy := range each[networkingv1.NetworkPolicy](t) {
		t.applyNetworkPolicy(o, &policy.Spec)
	}
	for o, pdb := range each[policyv1.PodDisruptionBudget](t) {
		t.budget(o.at("spec"), &pdb.Spec)
	}
}

func (t *translator) autoscale(f field, kind, name string, minReplicas *int32, maxReplicas int32, policy *autoscale.Policy) {
	policy.Min, policy.Max = int(*cmp.Or(minReplicas, new(int32(1)))), int(maxReplicas)
	switch i := slices.IndexFunc(t.workloads, func(w *workload) bool { return w.kind == kind && w.meta.Name == name }); {
	case i < 0 || t.workloads[i].service.Mode.Replicated == nil:
		f.at("scaleTargetRef").refuse("%s %s is not a Deployment or StatefulSet in these files", kind, name)
	case t.workloads[i].service.Autoscale != nil:
		f.at("scaleTargetRef").refuse("%s %s has another autoscaler: remove one", kind, name)
	case policy.Max < max(policy.Min, 1):
		f.at("maxReplicas").refuse("must be at least 1, and not less than minReplicas")
	default:
		w := t.workloads[i]
		if running, _ := w.requests(corev1.ResourceCPU, resource.Nano); running == 0 && policy.CPU.Percent > 0 {
			f.warn("%s %s requests no CPU, so Kubernetes would not scale it on CPU utilization, but shoal does", kind, name)
		}
		policy.CPU, policy.Memory = w.target(policy.CPU, corev1.ResourceCPU, resource.Nano), w.target(policy.Memory, corev1.ResourceMemory, 0)
		w.service.Autoscale, w.service.Scheduling.UpdatePercent = policy, w.updatePercent
		w.origins["Autoscale"] = f
	}
}

// target turns a percentage into an amount if an init container has raised the reservation, to
// which it would refer. Kubernetes counts only the containers that keep running.
func (w *workload) target(t autoscale.Target, name corev1.ResourceName, scale resource.Scale) autoscale.Target {
	if running, peak := w.requests(name, scale); t.Percent > 0 && running > 0 && running < peak {
		return autoscale.Target{Value: running * int64(t.Percent) / 100}
	}
	return t
}

func metrics(f field, all []autoscalingv2.MetricSpec) *autoscale.Policy {
	policy := &autoscale.Policy{}
	if len(all) == 0 {
		policy.CPU.Percent = defaultCPUPercent
	}
	for i, m := range all {
		r := valueOf(m.Resource)
		oneOf(f.item("metrics", i).at("resource.name"), r.Name, corev1.ResourceCPU, corev1.ResourceMemory)
		target, scale := &policy.Memory, resource.Scale(0)
		if r.Name == corev1.ResourceCPU {
			target, scale = &policy.CPU, resource.Nano
		}
		switch {
		case m.Resource == nil:
		case *target != autoscale.Target{}:
			f.item("metrics", i).warn("no effect: only the first target for %s applies", r.Name)
		case r.Target.AverageUtilization != nil:
			target.Percent = int(*r.Target.AverageUtilization)
		case r.Target.AverageValue != nil:
			target.Value = r.Target.AverageValue.ScaledValue(scale)
		default:
			f.item("metrics", i).at("resource.target").refuse("needs averageUtilization or averageValue")
		}
	}
	return policy
}

func scalingRules(f field, r autoscalingv2.HPAScalingRules) (b autoscale.Behavior) {
	if r.StabilizationWindowSeconds != nil {
		b.Window = new(seconds(*r.StabilizationWindowSeconds))
	}
	if r.Tolerance != nil {
		b.Tolerance = new(r.Tolerance.AsApproximateFloat64())
	}
	selection := valueOf(r.SelectPolicy)
	oneOf(f.at("selectPolicy"), selection, autoscalingv2.MaxChangePolicySelect, autoscalingv2.MinChangePolicySelect, autoscalingv2.DisabledPolicySelect)
	b.Select = autoscale.Selection(strings.ToLower(string(selection)))
	for i, p := range r.Policies {
		at, limit := f.item("policies", i), &b.Replicas
		if oneOf(at.at("type"), p.Type, autoscalingv2.PodsScalingPolicy, autoscalingv2.PercentScalingPolicy); p.Type == autoscalingv2.PercentScalingPolicy {
			limit = &b.Percent
		}
		if *limit != 0 || b.Period != 0 && b.Period != seconds(p.PeriodSeconds) {
			at.warn("no effect: only one policy of each type applies, and both need the same period")
			continue
		}
		*limit, b.Period = int(p.Value), seconds(p.PeriodSeconds)
	}
	return b
}

func (t *translator) budget(f field, s *policyv1.PodDisruptionBudgetSpec) {
	budget := &schedspec.Budget{}
	switch {
	case s.MinAvailable != nil && s.MaxUnavailable != nil:
		f.refuse("minAvailable and maxUnavailable cannot both be set: remove one")
	case f.object.apiVersion == "policy/v1beta1" && parseSelector(f.at("selector"), s.Selector).Empty():
		f.at("selector").warn("no effect: in policy/v1beta1, an empty selector matches nothing")
		return
	case s.MinAvailable != nil:
		budget.MinAvailable = s.MinAvailable.String()
	case s.MaxUnavailable != nil:
		budget.MaxUnavailable = s.MaxUnavailable.String()
	default:
		f.warn("no effect without minAvailable or maxUnavailable")
		return
	}
	selected := t.selected(parseSelector(f.at("selector"), s.Selector))
	if len(selected) == 0 {
		f.at("selector").warn("no effect: it matches no long-running workload")
	} else if len(selected) > 1 {
		f.at("selector").warn("matches %d workloads, and applies to each of them separately", len(selected))
	}
	for _, w := range selected {
		if w.service.Scheduling.Disruption != nil {
			f.at("selector").warn("no effect on %s %s, which has another budget", w.kind, w.meta.Name)
		} else {
			w.service.Scheduling.Disruption = budget
			w.origins["Disruption"] = f
		}
	}
}
