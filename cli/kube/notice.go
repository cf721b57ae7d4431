package kube

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

// reportOthers handles the kinds that are only inspected, and objects that nothing uses.
func (t *translator) reportOthers() {
	for _, o := range t.objects {
		switch v := o.value.(type) {
		case *rbacv1.RoleBinding:
			t.checkBinding(o, v.RoleRef)
		case *rbacv1.ClusterRoleBinding:
			t.checkBinding(o, v.RoleRef)
		case *rbacv1.Role, *rbacv1.ClusterRole:
			t.noteHarmless(o, noAPI)
		case *networkingv1.Ingress:
			t.noteIngress(o, &v.Spec)
		case *corev1.PersistentVolume:
			if !t.bound[o] {
				o.at("").warn("no effect: no PersistentVolumeClaim in these files matches it")
			}
		case *corev1.Secret, *corev1.ConfigMap:
			if !o.used && !o.hookCopy {
				o.at("").warn("no effect: no workload uses it")
			}
		}
	}
}

// noteIngress says how to reach each backend without the Ingress.
func (t *translator) noteIngress(o *object, spec *networkingv1.IngressSpec) {
	backends := []*networkingv1.IngressBackend{spec.DefaultBackend}
	for _, rule := range spec.Rules {
		if rule.HTTP == nil {
			continue
		}
		for _, path := range rule.HTTP.Paths {
			backends = append(backends, &path.Backend)
		}
	}
	backends = slices.DeleteFunc(backends, func(b *networkingv1.IngressBackend) bool { return b == nil || b.Service == nil })
	if len(backends) == 0 {
		o.at("").warn("no effect: there is no HTTP router")
	}
	for _, b := range backends {
		o.at("").warn("no effect: there is no HTTP router; %s", t.reach(b.Service))
	}
}

func (t *translator) reach(backend *networkingv1.IngressServiceBackend) string {
	port := backend.Port.Number
	if _, s := find[corev1.Service](t, backend.Name); s != nil {
		for _, p := range s.Spec.Ports {
			if p.Port != backend.Port.Number && (p.Name == "" || p.Name != backend.Port.Name) {
				continue
			}
			if port = p.Port; publishedPort(s, p) != 0 {
				return fmt.Sprintf("use port %d of any node", publishedPort(s, p))
			}
		}
	}
	return fmt.Sprintf("point a proxy on network %s to %s:%d, or give that Service the type NodePort or LoadBalancer", t.network(), backend.Name, port)
}
