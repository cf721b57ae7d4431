package kube

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"shoal/api"
)

// trafficWish is what one Service asks of a workload. A workload has one policy for all its Services and routes.
type trafficWish struct {
	field  field
	policy api.TrafficPolicy
	// partly says that only the Service's address or only its published ports are local.
	partly bool
}

// trafficOf returns the wish of a Service. As in Kubernetes, a traffic policy takes precedence over trafficDistribution.
func trafficOf(f field, s *corev1.Service) trafficWish {
	const preferClose = "PreferClose" // the deprecated name of PreferSameZone
	internal := valueOf(s.Spec.InternalTrafficPolicy)
	distribution := valueOf(s.Spec.TrafficDistribution)
	oneOf(f.at("internalTrafficPolicy"), internal, corev1.ServiceInternalTrafficPolicyCluster, corev1.ServiceInternalTrafficPolicyLocal)
	oneOf(f.at("externalTrafficPolicy"), s.Spec.ExternalTrafficPolicy, corev1.ServiceExternalTrafficPolicyCluster, corev1.ServiceExternalTrafficPolicyLocal)
	isPublished := s.Spec.Type == corev1.ServiceTypeNodePort || s.Spec.Type == corev1.ServiceTypeLoadBalancer
	localOutside := s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
	if localOutside && !isPublished {
		f.at("externalTrafficPolicy").warn("no effect: the Service publishes no port")
	}
	switch {
	case internal == corev1.ServiceInternalTrafficPolicyLocal:
		return trafficWish{field: f.at("internalTrafficPolicy"), policy: api.TrafficLocal, partly: isPublished && !localOutside}
	case localOutside && isPublished:
		return trafficWish{field: f.at("externalTrafficPolicy"), policy: api.TrafficLocal, partly: true}
	case distribution == corev1.ServiceTrafficDistributionPreferSameNode:
		return trafficWish{field: f.at("trafficDistribution"), policy: api.TrafficPreferNode}
	case distribution == corev1.ServiceTrafficDistributionPreferSameZone, distribution == preferClose:
		return trafficWish{field: f.at("trafficDistribution"), policy: api.TrafficPreferZone}
	case distribution != "":
		f.at("trafficDistribution").warn("no effect: use PreferSameZone or PreferSameNode")
	}
	return trafficWish{}
}

// wishTraffic notes the wish of a Service for the workloads that it selects.
func wishTraffic(f field, s *corev1.Service, backends []*workload) {
	wish := trafficOf(f, s)
	for _, w := range backends {
		isBalanced := s.Spec.Type != corev1.ServiceTypeExternalName && clusterIP(s) != corev1.ClusterIPNone &&
			!w.pod.Spec.HostNetwork && w.selectedPod(s) == ""
		if isBalanced {
			w.traffic = append(w.traffic, wish)
		} else if wish.policy != "" {
			wish.field.warn("no effect on %s %s: the name resolves to addresses, among which clients choose", w.kind, w.meta.Name)
		}
	}
}

// applyTraffic sets the workload's policy, once its routes and its autoscaling are known. It is local only if all
// its traffic may be, because a node without a task would otherwise refuse connections that Kubernetes forwards.
func (w *workload) applyTraffic() {
	wishes := slices.DeleteFunc(slices.Clone(w.traffic), func(wish trafficWish) bool { return wish.policy == "" })
	if len(wishes) == 0 {
		return
	}
	if valueOf(w.service.Strategy).Canary != nil {
		wishes[0].field.warn("no effect on %s %s, whose canary needs its share of the traffic of all nodes", w.kind, w.meta.Name)
		return
	}
	policy := wishes[0].policy
	differs := slices.ContainsFunc(w.traffic, func(wish trafficWish) bool { return wish.policy != policy || wish.partly })
	needsFallback := differs || len(w.service.Routes) > 0 || w.service.Autoscale.Sleeps()
	if policy == api.TrafficLocal && needsFallback {
		policy = api.TrafficPreferNode
	}
	for _, wish := range wishes {
		if differs || wish.policy != policy {
			wish.field.warn("all Services, published ports and routes of %s %s share one policy: %s", w.kind, w.meta.Name, describeTraffic(policy))
		}
	}
	w.service.Traffic = &policy
	w.origins["Traffic"] = wishes[0].field
}

func describeTraffic(policy api.TrafficPolicy) string {
	if policy == api.TrafficPreferZone {
		return "a node prefers the tasks in its zone, and otherwise uses any"
	}
	return "a node prefers its own tasks, and otherwise uses others"
}
