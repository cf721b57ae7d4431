package kube

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"shoal/api/schedspec"
	"shoal/internal/docker/platform"
)

const hostnameKey = "node.hostname"

// nodeSelector is a list of terms of which a node must match one.
type nodeSelector struct {
	field field
	terms []corev1.NodeSelectorTerm
}

func (p *podBuilder) placement() {
	placement, policy := &swarm.Placement{}, p.service.Scheduling
	p.service.TaskTemplate.Placement = placement
	policy.Priority = p.priority()
	selector := p.spec.NodeSelector
	for _, key := range slices.Sorted(maps.Keys(selector)) {
		r := corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{selector[key]}}
		placement.Constraints = append(placement.Constraints, constraint(p.podSpec.at("nodeSelector"), r))
	}
	if p.spec.NodeName != "" {
		placement.Constraints = append(placement.Constraints, hostnameKey+" == "+p.spec.NodeName)
		policy.Tolerations = []schedspec.Toleration{{Effect: schedspec.NoSchedule}} // such a pod bypasses the scheduler
	}
	if p.spec.HostNetwork && len(p.containerPorts()) > 0 && p.service.Mode.Replicated != nil {
		placement.MaxReplicas = 1 // its ports are host ports
	}
	if os := p.spec.OS; os != nil {
		placement.Constraints = appendNew(placement.Constraints, "node.platform.os == "+string(os.Name))
	}
	for i, spread := range p.spec.TopologySpreadConstraints {
		p.checkSpread(p.podSpec.item("topologySpreadConstraints", i), spread)
		// The scheduler spreads tasks over nodes anyway.
		if key := constraintKey(spread.TopologyKey); strings.HasPrefix(key, "node.labels.") {
			placement.Preferences = append(placement.Preferences, swarm.PlacementPreference{Spread: &swarm.SpreadOver{SpreadDescriptor: key}})
		} else if key != hostnameKey {
			p.podSpec.item("topologySpreadConstraints", i).at("topologyKey").warn("no effect: use a label that is set on the nodes")
		}
	}
	affinity, f := valueOf(p.spec.Affinity), p.podSpec.at("affinity")
	p.nodeAffinity(f.at("nodeAffinity"), valueOf(affinity.NodeAffinity))
	p.podAffinity(f.at("podAffinity"), valueOf(affinity.PodAffinity), false)
	p.podAffinity(f.at("podAntiAffinity"), corev1.PodAffinity(valueOf(affinity.PodAntiAffinity)), true)
	for i, t := range p.spec.Tolerations {
		policy.Tolerations = append(policy.Tolerations, toleration(p.podSpec.item("tolerations", i), t))
	}
}

func (p *podBuilder) checkSpread(f field, spread corev1.TopologySpreadConstraint) {
	if spread.WhenUnsatisfiable != corev1.ScheduleAnyway {
		f.at("whenUnsatisfiable").warn("spreading is a preference: a task that cannot be spread still starts")
	}
	selector, err := metav1.LabelSelectorAsSelector(spread.LabelSelector)
	if err != nil || !p.matches(selector) || len(p.selected(selector)) > 1 {
		f.at("labelSelector").warn("no effect: the tasks of each workload are spread separately")
	}
}

func (p *podBuilder) nodeAffinity(f field, a corev1.NodeAffinity) {
	if required := a.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
		p.nodes = append(p.nodes, &nodeSelector{f.at("requiredDuringSchedulingIgnoredDuringExecution"), required.NodeSelectorTerms})
	}
	// A node must match a term of each selector, so the result has all combinations of terms.
	const maxTerms = 64
	terms := []schedspec.NodeTerm{{}}
	for _, selector := range p.nodes {
		if n := len(terms) * len(selector.terms); n == 0 || n > maxTerms {
			selector.field.refuse("needs 1 to %d combinations of nodeSelectorTerms, but has %d", maxTerms, n)
			continue
		}
		var combined []schedspec.NodeTerm
		for _, earlier := range terms {
			for _, term := range selector.terms {
				combined = append(combined, schedspec.NodeTerm{Constraints: slices.Concat(earlier.Constraints, constraints(selector.field, term))})
			}
		}
		terms = combined
	}
	for i, term := range a.PreferredDuringSchedulingIgnoredDuringExecution {
		at := f.item("preferredDuringSchedulingIgnoredDuringExecution", i)
		terms = append(terms, schedspec.NodeTerm{Constraints: constraints(at, term.Preference), Weight: weight(at, term.Weight)})
	}
	if terms = slices.DeleteFunc(terms, func(t schedspec.NodeTerm) bool { return len(t.Constraints) == 0 }); len(terms) > 0 {
		p.service.Scheduling.NodeAffinity = terms
	}
}

func weight(f field, n int32) int {
	if n < 1 || n > 100 {
		f.at("weight").refuse("%d must be between 1 and 100", n)
	}
	return int(n)
}

func constraints(f field, term corev1.NodeSelectorTerm) (out []string) {
	if len(term.MatchExpressions)+len(term.MatchFields) == 0 {
		f.warn("no effect: an empty term is skipped, where in Kubernetes it matches no node")
	}
	for _, r := range slices.Concat(term.MatchExpressions, term.MatchFields) {
		out = append(out, constraint(f, r))
	}
	return out
}

// constraintKey returns the constraint key for a node label.
func constraintKey(label string) string {
	known := map[string]string{
		"metadata.name": hostnameKey, corev1.LabelHostname: hostnameKey,
		corev1.LabelOSStable: "node.platform.os", corev1.LabelArchStable: "node.platform.arch",
		"node-role.kubernetes.io/control-plane": "node.role", "node-role.kubernetes.io/master": "node.role",
	}
	return cmp.Or(known[strings.TrimPrefix(label, "beta.")], "node.labels."+label)
}

func constraint(f field, r corev1.NodeSelectorRequirement) string {
	key, values := constraintKey(r.Key), slices.Clone(r.Values)
	negated := r.Operator == corev1.NodeSelectorOpNotIn || r.Operator == corev1.NodeSelectorOpDoesNotExist
	pick := func(positive, negative string) string {
		if negated {
			return negative
		}
		return positive
	}
	if key == "node.platform.arch" { // engines use the kernel's names
		for i, arch := range values {
			values[i] = platform.Machine(arch)
		}
	}
	oneOf(f.at("operator"), r.Operator, corev1.NodeSelectorOpIn, corev1.NodeSelectorOpNotIn, corev1.NodeSelectorOpExists,
		corev1.NodeSelectorOpDoesNotExist, corev1.NodeSelectorOpGt, corev1.NodeSelectorOpLt)
	switch {
	case key == "node.role":
		return key + pick(" == ", " != ") + "manager"
	case strings.Join(values, "") == "":
		if len(values) > 0 {
			f.warn("the empty value of %s stands for any value", r.Key)
		}
		return key + pick(" exists", " !exists")
	case r.Operator == corev1.NodeSelectorOpGt:
		return key + " > " + values[0]
	case r.Operator == corev1.NodeSelectorOpLt:
		return key + " < " + values[0]
	case len(values) == 1:
		return key + pick(" == ", " != ") + values[0]
	}
	return fmt.Sprintf("%s %s (%s)", key, pick("in", "notin"), strings.Join(values, ", "))
}

func (p *podBuilder) podAffinity(f field, a corev1.PodAffinity, apart bool) {
	add := func(f field, term corev1.PodAffinityTerm, weight int) {
		out := schedspec.Affinity{Apart: apart, Weight: weight}
		if key := constraintKey(term.TopologyKey); key != hostnameKey {
			out.Scope = key
		}
		if s := term.NamespaceSelector; s != nil && s.MatchLabels == nil && s.MatchExpressions == nil { // the field table reports others
			f.at("namespaceSelector").warn("no effect: selectors match the workloads of the same stack")
		}
		selector := parseSelector(f.at("labelSelector"), term.LabelSelector)
		for _, w := range p.workloads {
			if w.matches(selector) && (!w.isJob() || w == p.workload) {
				out.Services = append(out.Services, w.service.Name)
			}
		}
		switch {
		case term.TopologyKey == "":
			f.at("topologyKey").refuse("is required, such as %s", corev1.LabelHostname)
		case len(out.Services) > 0:
			slices.Sort(out.Services)
			p.service.Scheduling.Affinity = append(p.service.Scheduling.Affinity, out)
		case weight == 0 && !apart:
			f.at("labelSelector").refuse("matches no workload in these files, so the tasks could never start")
		default:
			f.at("labelSelector").warn("no effect: it matches no workload in these files")
		}
	}
	for i, term := range a.RequiredDuringSchedulingIgnoredDuringExecution {
		add(f.item("requiredDuringSchedulingIgnoredDuringExecution", i), term, 0)
	}
	for i, term := range a.PreferredDuringSchedulingIgnoredDuringExecution {
		at := f.item("preferredDuringSchedulingIgnoredDuringExecution", i)
		add(at.at("podAffinityTerm"), term.PodAffinityTerm, weight(at, term.Weight))
	}
}

func toleration(f field, t corev1.Toleration) schedspec.Toleration {
	oneOf(f.at("operator"), t.Operator, corev1.TolerationOpEqual, corev1.TolerationOpExists)
	effects := map[corev1.TaintEffect]schedspec.Effect{
		corev1.TaintEffectNoSchedule: schedspec.NoSchedule, corev1.TaintEffectPreferNoSchedule: schedspec.PreferNoSchedule, corev1.TaintEffectNoExecute: schedspec.NoExecute,
	}
	oneOf(f.at("effect"), t.Effect, slices.Sorted(maps.Keys(effects))...)
	if t.Operator != corev1.TolerationOpExists && t.Value == "" {
		f.warn("without a value, it tolerates any value, as with the operator Exists")
	}
	return schedspec.Toleration{Key: t.Key, Value: t.Value, Effect: effects[t.Effect]}
}
