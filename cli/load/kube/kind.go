package kube

import (
	"encoding/json"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

type autoscalerV1 = autoscalingv1.HorizontalPodAutoscaler

// kind is a type that is decoded. Its versions have the same fields.
type kind struct {
	new      func() any
	versions []string
	// inspected kinds are not translated. They only cause a notice or a refusal.
	inspected bool
}

func translated[T any](versions ...string) kind {
	return kind{new: func() any { return new(T) }, versions: versions}
}

func inspected[T any](versions ...string) kind {
	return kind{new: func() any { return new(T) }, versions: versions, inspected: true}
}

func kinds() map[string]kind {
	rbac := []string{"rbac.authorization.k8s.io/v1", "rbac.authorization.k8s.io/v1beta1"}
	return map[string]kind{
		"Deployment":              translated[appsv1.Deployment]("apps/v1"),
		"StatefulSet":             translated[appsv1.StatefulSet]("apps/v1"),
		"DaemonSet":               translated[appsv1.DaemonSet]("apps/v1"),
		"ReplicaSet":              translated[appsv1.ReplicaSet]("apps/v1"),
		"ReplicationController":   translated[corev1.ReplicationController]("v1"),
		"Pod":                     translated[corev1.Pod]("v1"),
		"Job":                     translated[batchv1.Job]("batch/v1"),
		"CronJob":                 translated[batchv1.CronJob]("batch/v1", "batch/v1beta1"),
		"Service":                 translated[corev1.Service]("v1"),
		"ConfigMap":               translated[corev1.ConfigMap]("v1"),
		"Secret":                  translated[corev1.Secret]("v1"),
		"PersistentVolume":        translated[corev1.PersistentVolume]("v1"),
		"PersistentVolumeClaim":   translated[corev1.PersistentVolumeClaim]("v1"),
		"StorageClass":            translated[storagev1.StorageClass]("storage.k8s.io/v1"),
		"HorizontalPodAutoscaler": translated[autoscalingv2.HorizontalPodAutoscaler]("autoscaling/v2", "autoscaling/v2beta2"),
		"PodDisruptionBudget":     translated[policyv1.PodDisruptionBudget]("policy/v1", "policy/v1beta1"),
		"Ingress":                 translated[networkingv1.Ingress]("networking.k8s.io/v1"),
		httpRouteKind:             translated[HTTPRoute]("gateway.networking.k8s.io/v1", "gateway.networking.k8s.io/v1beta1"),
		gatewayKind:               inspected[Gateway]("gateway.networking.k8s.io/v1", "gateway.networking.k8s.io/v1beta1"),
		"NetworkPolicy":           translated[networkingv1.NetworkPolicy]("networking.k8s.io/v1"),
		"ResourceQuota":           translated[corev1.ResourceQuota]("v1"),
		"LimitRange":              translated[corev1.LimitRange]("v1"),
		"PriorityClass":           translated[schedulingv1.PriorityClass]("scheduling.k8s.io/v1", "scheduling.k8s.io/v1beta1"),
		"Role":                    inspected[rbacv1.Role](rbac...),
		"ClusterRole":             inspected[rbacv1.ClusterRole](rbac...),
		"RoleBinding":             inspected[rbacv1.RoleBinding](rbac...),
		"ClusterRoleBinding":      inspected[rbacv1.ClusterRoleBinding](rbac...),
	}
}

// APIVersions returns GROUP/VERSION and GROUP/VERSION/KIND for the built-in kinds that shoal accepts,
// without the versions that Kubernetes has removed.
func APIVersions() []string {
	all := []string{
		"autoscaling/v1/HorizontalPodAutoscaler", "v1/ServiceAccount", "v1/Namespace", "networking.k8s.io/v1/IngressClass",
	}
	for name, k := range kinds() {
		if name != httpRouteKind && name != gatewayKind { // a chart would take their group as a sign that the whole API works
			all = append(all, k.versions[0]+"/"+name)
		}
	}
	for _, name := range all {
		all = append(all, path.Dir(name))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// neverIgnored reports whether a kind belongs to an operator, which cannot work without the Kubernetes API.
func neverIgnored(kind string) bool {
	return slices.Contains([]string{"CustomResourceDefinition", "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration", "APIService"}, kind)
}

// withoutEffect returns why a kind that is not decoded can be skipped safely, or "".
func withoutEffect(kind string) string {
	switch kind {
	case "ServiceAccount":
		return "there is no Kubernetes API"
	case "Namespace":
		return "the stack is the namespace"
	case "IngressClass", "PodSecurityPolicy", "VerticalPodAutoscaler":
		return "shoal has no such policy"
	case "ServiceMonitor", "PodMonitor", "PrometheusRule":
		return "configure Prometheus directly"
	case httpRouteKind, "GRPCRoute", "Route":
		return "use an Ingress, or an HTTPRoute of gateway.networking.k8s.io"
	}
	return ""
}

// checkObjects reports the kinds and fields that are not honored, and drops the value of
// each object that is not to be translated.
func (t *translator) checkObjects() {
	all, seen := kinds(), map[string]*object{}
	for _, o := range t.objects {
		o.test = t.Chart && isTest(o)
		ignored := slices.ContainsFunc(t.IgnoreKinds, func(kind string) bool { return strings.EqualFold(kind, o.kind) })
		switch key := o.key(); {
		case neverIgnored(o.kind):
			o.at("").refuse("operators and webhooks need the Kubernetes API, which shoal does not serve: disable or remove this object")
		case ignored:
			o.value, o.problems = nil, nil
			o.at("").warn("skipped because of --ignore-kind")
		case o.value != nil && (o.kind == "Ingress" || o.kind == httpRouteKind), len(o.problems) > 0 && o.kind == httpRouteKind:
			t.checkRouteKind(o)
		case len(o.problems) > 0:
		case o.value == nil:
			t.checkOtherKind(o)
		case all[o.kind].inspected:
		case o.hookCopy && !o.holdsValues(): // hooks use the ordinary object
			o.value = nil
		case o.meta.Name == "":
			o.value = nil
			o.at("metadata.name").refuse("a name is required")
		case len(validation.IsDNS1123Subdomain(strings.ToLower(strings.ReplaceAll(o.meta.Name, "_", "-")))) > 0:
			o.value = nil
			o.at("metadata.name").refuse("must consist of ASCII letters, digits, '-' and '.', and start and end with a letter or digit")
		case seen[key] != nil:
			o.value, seen[key].repeated = nil, true
			if string(o.raw) != string(seen[key].raw) {
				o.at("").refuse("also defined at %s: remove or rename one; a stack is one namespace", seen[key].location)
			}
		default:
			seen[key] = o
			t.checkFields(o)
			t.noteSecret(o)
		}
	}
}

func (t *translator) checkOtherKind(o *object) {
	for name := range kinds() {
		if name != o.kind && strings.EqualFold(name, strings.TrimSpace(o.kind)) {
			o.at("kind").refuse("did you mean %s?", name)
			return
		}
	}
	switch reason := withoutEffect(o.kind); {
	case o.kind == "ServiceAccount" || o.kind == "Namespace":
		t.noteHarmless(o, reason)
	case reason != "":
		o.at("").warn("no effect: %s", reason)
	case o.kind == "CSIDriver":
		o.at("").refuse("not supported: deploy the driver from a compose file with x-csi: {name: %s, roles: [controller, node]}, "+
			"then run 'shoal volume class create --driver csi --plugin %[1]s CLASS'; skip this object with --ignore-kind CSIDriver", o.meta.Name)
	case o.kind == "Kustomization" && onlyListsResources(o.raw):
		o.at("").warn("no effect: all given files are deployed, whether it lists them or not")
	case o.kind == "Kustomization":
		o.at("").refuse("not supported: pipe the output of 'kustomize build' to --compose-file -")
	default:
		o.at("kind").refuse("%s in %s is not supported: remove it, or skip it with --ignore-kind %[1]s", o.kind, o.apiVersion)
	}
}

func onlyListsResources(raw []byte) bool {
	var keys map[string]json.RawMessage
	err := json.Unmarshal(raw, &keys)
	for _, key := range []string{"apiVersion", "kind", "metadata", "resources"} {
		delete(keys, key)
	}
	return err == nil && len(keys) == 0
}
