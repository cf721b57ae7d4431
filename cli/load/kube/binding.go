package kube

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

const noAPI = "there is no Kubernetes API"

// checkBinding refuses a binding whose role suggests that a workload depends on the Kubernetes API.
func (t *translator) checkBinding(o *object, ref rbacv1.RoleRef) {
	rules, complete := t.rulesOf(ref)
	switch {
	case complete && grantsOnly(rules, "use"), !slices.ContainsFunc(t.workloads, t.mountsToken): // "use" is for admission policies
		t.noteHarmless(o, noAPI)
	case grantsOnly(rules, "use", "get") && (complete || !isBuiltInRole(ref)):
		o.at("").warn("no effect: %s, so a feature that needs %s %s does not work", noAPI, ref.Kind, ref.Name)
	default:
		o.at("roleRef").refuse("the workload may need the Kubernetes API, which shoal does not serve; if it works without, add --ignore-kind %s", o.kind)
	}
}

// rulesOf returns the rules that the files have for a role, and whether it has no others.
func (t *translator) rulesOf(ref rbacv1.RoleRef) (rules []rbacv1.PolicyRule, complete bool) {
	if _, role := find[rbacv1.Role](t, ref.Name); role != nil && ref.Kind == "Role" {
		return role.Rules, true
	}
	if _, role := find[rbacv1.ClusterRole](t, ref.Name); role != nil && ref.Kind == "ClusterRole" {
		return role.Rules, role.AggregationRule == nil
	}
	return nil, false
}

func grantsOnly(rules []rbacv1.PolicyRule, verbs ...string) bool {
	other := func(verb string) bool { return !slices.Contains(verbs, verb) }
	return !slices.ContainsFunc(rules, func(r rbacv1.PolicyRule) bool { return slices.ContainsFunc(r.Verbs, other) })
}

func isBuiltInRole(ref rbacv1.RoleRef) bool {
	return strings.HasPrefix(ref.Name, "system:") || ref.Name == "extension-apiserver-authentication-reader" ||
		ref.Kind == "ClusterRole" && slices.Contains([]string{"cluster-admin", "admin", "edit", "view"}, ref.Name)
}

// mountsToken reports whether Kubernetes would give a workload other than a test a service account token.
func (t *translator) mountsToken(w *workload) bool {
	pod := &w.pod.Spec
	var account corev1.ServiceAccount
	for _, o := range t.objects {
		if o.kind == "ServiceAccount" && o.meta.Name == serviceAccountOf(pod) {
			_ = json.Unmarshal(o.raw, &account) // the kind has no effect, so it is not validated
		}
	}
	projected := slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool {
		return slices.ContainsFunc(valueOf(v.Projected).Sources, func(s corev1.VolumeProjection) bool { return s.ServiceAccountToken != nil })
	})
	return !w.test && (projected || *cmp.Or(pod.AutomountServiceAccountToken, account.AutomountServiceAccountToken, new(true)))
}

func serviceAccountOf(pod *corev1.PodSpec) string {
	return cmp.Or(pod.ServiceAccountName, pod.DeprecatedServiceAccount, "default") //nolint:staticcheck // manifests still use the alias
}
